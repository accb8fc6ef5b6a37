#include "services/common/net/http/tunnel.h"

#include <array>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <utility>

namespace kubus::http {
namespace {

constexpr size_t kTunnelReadBytes = 16 << 10;
// How long a client has to close its side, after everything was sent.
constexpr auto kTunnelCloseTime = std::chrono::seconds(30);

// Lives as long as its handle or a pending operation.
class Tunnel : public std::enable_shared_from_this<Tunnel> {
 public:
  using ErrorCode = boost::system::error_code;

  Tunnel(TlsStream stream, std::shared_ptr<void> keep)
      : stream_(std::move(stream)), deadline_(stream_.get_executor()), keep_(std::move(keep)) {}

  // Reads in a later turn, when the owner listens.
  void start(std::string early) {
    boost::asio::post(stream_.get_executor(), [self = shared_from_this(),
                                               early = std::move(early)] { self->deliver(early); });
  }

  void listen(WebSocket::Handlers handlers) {
    handlers_ = std::make_shared<WebSocket::Handlers>(std::move(handlers));
  }

  void send(std::string_view bytes) {
    if (gone_ || closing_) return;
    waiting_.append(bytes);
    pump();
  }

  size_t queued_bytes() const { return waiting_.size() + sending_.size(); }

  void pause(bool on) {
    paused_ = on && !closing_;
    read();
  }

  void close() {
    handlers_.reset();
    closing_ = true;
    pause(false);
    pump();
  }

  void abandon() {
    handlers_.reset();
    if (!closing_) drop();
  }

 private:
  void read() {
    if (gone_ || paused_ || std::exchange(reading_, true)) return;
    stream_.async_read_some(boost::asio::buffer(received_),
                            [self = shared_from_this()](ErrorCode code, size_t n) {
                              if (code) return self->closed_ ? self->drain() : self->drop();
                              self->deliver({self->received_.data(), n});
                            });
  }

  void deliver(std::string_view bytes) {
    if (auto h = handlers_; h && h->message && !bytes.empty()) h->message(bytes, true);
    reading_ = false;  // not before: the buffer was in use
    read();
  }

  void pump() {
    if (gone_ || !sending_.empty()) return;
    if (waiting_.empty()) {
      if (closing_ && !std::exchange(closed_, true)) shut_down();
      return;
    }
    sending_.swap(waiting_);
    boost::asio::async_write(
        stream_, boost::asio::buffer(sending_),
        [self = shared_from_this()](ErrorCode code, size_t) { self->on_written(code); });
  }

  void on_written(ErrorCode code) {
    if (code) return drop();
    bool was_full = queued_bytes() >= kRoomBytes;
    sending_.clear();
    pump();
    if (auto h = handlers_; was_full && queued_bytes() < kRoomBytes && h && h->room) h->room();
  }

  // Closing with unread input would reset the connection, and the client would lose the last bytes.
  // So this only reports the end, and input is discarded until the client closes.
  void shut_down() {
    SSL_set_shutdown(stream_.native_handle(), SSL_RECEIVED_SHUTDOWN);
    stream_.async_shutdown([self = shared_from_this()](ErrorCode ignored) {
      self->stream_.next_layer().shutdown(Socket::shutdown_send, ignored);
    });
    deadline_.expires_after(kTunnelCloseTime);
    deadline_.async_wait([self = shared_from_this()](ErrorCode) { self->drop(); });
  }

  void drain() {
    stream_.next_layer().async_read_some(boost::asio::buffer(received_),
                                         [self = shared_from_this()](ErrorCode code, size_t) {
                                           code ? self->drop() : self->drain();
                                         });
  }

  void drop() {
    if (std::exchange(gone_, true)) return;
    ErrorCode ignored;
    stream_.next_layer().close(ignored);
    deadline_.cancel();
    if (auto h = std::exchange(handlers_, nullptr); h && h->gone) h->gone();
  }

  TlsStream stream_;
  boost::asio::steady_timer deadline_;
  std::shared_ptr<void> keep_;
  std::shared_ptr<WebSocket::Handlers> handlers_;
  std::array<char, kTunnelReadBytes> received_{};
  std::string waiting_, sending_;
  bool reading_ = true;  // until the early bytes are delivered
  bool paused_ = false, closing_ = false, closed_ = false, gone_ = false;
};

class TunnelHandle final : public WebSocket {
 public:
  explicit TunnelHandle(std::shared_ptr<Tunnel> tunnel) : tunnel_(std::move(tunnel)) {}
  ~TunnelHandle() override { tunnel_->abandon(); }
  void listen(Handlers handlers) override { tunnel_->listen(std::move(handlers)); }
  void send(std::string message) override { tunnel_->send(message); }
  void send_text(std::string message) override { tunnel_->send(message); }
  size_t queued_bytes() const override { return tunnel_->queued_bytes(); }
  void pause(bool on) override { tunnel_->pause(on); }
  void close() override { tunnel_->close(); }

 private:
  std::shared_ptr<Tunnel> tunnel_;
};

}  // namespace

std::shared_ptr<WebSocket> open_tunnel(TlsStream stream, std::string early,
                                       std::shared_ptr<void> keep) {
  auto tunnel = std::make_shared<Tunnel>(std::move(stream), std::move(keep));
  tunnel->start(std::move(early));
  return std::make_shared<TunnelHandle>(std::move(tunnel));
}

}  // namespace kubus::http
