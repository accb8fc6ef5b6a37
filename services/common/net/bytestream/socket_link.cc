#include "services/common/net/bytestream/socket_link.h"

#include <algorithm>
#include <boost/asio/write.hpp>
#include <utility>

namespace kubus::stream {

class SocketLink::Owner final : public Stream {
 public:
  explicit Owner(std::shared_ptr<SocketLink> link) : link_(std::move(link)) {}
  ~Owner() override { link_->release(false); }

  void listen(Handlers handlers) override {
    link_->handlers_ = std::make_shared<Handlers>(std::move(handlers));
    link_->read();
  }
  void open() override {}
  void write(Channel /*channel*/, std::string_view bytes) override {
    if (link_->finishing_) return;
    link_->waiting_.append(bytes);
    link_->pump();
  }
  void close(Channel channel) override {
    if (channel != Channel::kIn) return;
    link_->finishing_ = true;
    link_->pump();
  }
  size_t queued() const override { return link_->queued(); }
  void consumed(size_t bytes) override {
    link_->unconsumed_ -= std::min(bytes, link_->unconsumed_);
    link_->read();
  }
  void end(End end) override { link_->release(end.status.ok()); }

 private:
  std::shared_ptr<SocketLink> link_;
};

std::unique_ptr<Stream> SocketLink::as_stream() {
  return std::make_unique<Owner>(shared_from_this());
}

void SocketLink::read() {
  if (!handlers_ || unconsumed_ >= kRoomBytes || std::exchange(reading_, true)) return;
  socket_.async_read_some(boost::asio::buffer(received_),
                          [self = shared_from_this()](boost::system::error_code code, size_t n) {
                            self->on_read(code, n);
                          });
}

void SocketLink::on_read(boost::system::error_code code, size_t bytes) {
  auto h = handlers_;
  if (!h) return;
  if (code) return on_read_error(code);
  unconsumed_ += bytes;
  if (h->data) h->data(Channel::kOut, {received_.data(), bytes});
  reading_ = false;  // not before: the buffer was in use
  read();
}

void SocketLink::pump() {
  if (!sending_.empty()) return;
  if (waiting_.empty()) {
    boost::system::error_code ignored;
    if (finishing_) socket_.shutdown(boost::asio::socket_base::shutdown_send, ignored);
    return on_all_sent();
  }
  sending_.swap(waiting_);
  boost::asio::async_write(
      socket_, boost::asio::buffer(sending_),
      [self = shared_from_this()](boost::system::error_code code, size_t) { self->on_sent(code); });
}

// A server may answer and close before it has read everything, so a failed write ends no stream.
void SocketLink::on_sent(boost::system::error_code code) {
  bool was_full = queued() >= kRoomBytes;
  sending_.clear();
  if (code) {
    waiting_.clear();
    finishing_ = true;
  }
  pump();
  if (auto h = handlers_; was_full && queued() < kRoomBytes && h && h->room) h->room();
}

}  // namespace kubus::stream
