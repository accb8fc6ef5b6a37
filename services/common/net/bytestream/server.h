// The serving end of encrypted byte streams, in a kubelet: admits each client with a registered
// ticket once, and refuses others before it reads their bytes. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "services/common/net/bytestream/ports.h"

namespace boost::asio {
class io_context;
}

namespace kubus::stream {

struct ServerOptions {
  std::string address = "127.0.0.1";
  uint16_t port = 0;  // 0: any free one
  // Receives and owns the descriptor of each connection to that port that speaks TLS.
  std::function<void(int descriptor)> on_tls = {};
  // How long a client may wait for its ticket to be registered.
  bus::Duration max_wait = std::chrono::seconds(5);
  size_t max_tickets = 1024, max_waiting = 256;
  size_t max_unopened = 1024;  // connections of ZeroMQ beyond the number of open streams
};

class StreamServer final : public StreamHost {
 public:
  // Returns kUnavailable if it can't listen there.
  static Result<std::unique_ptr<StreamServer>> open(boost::asio::io_context& loop, bus::Ports ports,
                                                    ServerOptions options);
  ~StreamServer() override;  // breaks every stream
  StreamServer(const StreamServer&) = delete;

  Status expect(const Admission& admission, bus::Duration valid, Accept accept) override;
  void dial(const std::string& address, int port, Dialed done) override;
  const std::string& endpoint() const override;
  const std::string& public_key() const override;
  size_t streams() const;

 private:
  struct Impl;
  StreamServer(boost::asio::io_context& loop, std::unique_ptr<Impl> impl);
  boost::asio::io_context& loop_;
  std::unique_ptr<Impl> impl_;
};

}  // namespace kubus::stream
