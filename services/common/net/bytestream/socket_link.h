// What the streams over a connected socket share: queued writes, and reads at the pace of the
// receiver. Channel kIn is sent, and kOut is received. Loop thread only.
#pragma once

#include <array>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <memory>
#include <string>
#include <string_view>

#include "services/common/net/bytestream/stream.h"

namespace kubus::stream {

// Lives as long as its Stream or a pending operation.
class SocketLink : public std::enable_shared_from_this<SocketLink> {
 public:
  SocketLink(const SocketLink&) = delete;
  virtual ~SocketLink() = default;

  // Returns its only Stream.
  std::unique_ptr<Stream> as_stream();

 protected:
  explicit SocketLink(boost::asio::io_context& loop) : socket_(loop) {}

  // The Stream was ended or destroyed. `flush`: queued bytes are still wanted.
  virtual void release(bool flush) = 0;
  // Called for the end of the input too, and only while there are handlers.
  virtual void on_read_error(boost::system::error_code /*code*/) {}
  virtual void on_all_sent() {}

  size_t queued() const { return waiting_.size() + sending_.size(); }
  template <class Derived>
  std::shared_ptr<Derived> shared_as() {
    return std::static_pointer_cast<Derived>(shared_from_this());
  }

  boost::asio::generic::stream_protocol::socket socket_;
  std::shared_ptr<Stream::Handlers> handlers_;  // null: nobody listens

 private:
  class Owner;

  void read();
  void on_read(boost::system::error_code code, size_t bytes);
  void pump();
  void on_sent(boost::system::error_code code);

  std::array<char, 32 << 10> received_{};
  std::string waiting_, sending_;
  size_t unconsumed_ = 0;
  bool reading_ = false;
  bool finishing_ = false;  // the sending direction closes after the queued bytes
};

}  // namespace kubus::stream
