#include "services/common/net/bytestream/tcp.h"

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <utility>

#include "schemas/lib/base/ip.h"

namespace kubus::stream {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

// Shorter than the time that the connecting end of a stream waits for it to open.
constexpr auto kTcpConnectTime = std::chrono::seconds(20);
// For the bytes that are queued when the stream ends.
constexpr auto kTcpFlushTime = std::chrono::seconds(10);
constexpr size_t kTcpReadBytes = 32 << 10;

// Lives as long as its Stream or a pending operation.
class TcpConnection : public std::enable_shared_from_this<TcpConnection> {
 public:
  TcpConnection(asio::io_context& loop, std::string peer)
      : socket_(loop), deadline_(loop), peer_(std::move(peer)) {}

  void connect(const asio::ip::tcp::endpoint& to, std::function<void(Status)> done) {
    close_after(kTcpConnectTime);
    socket_.async_connect(to, [self = shared_from_this(), done = std::move(done)](error_code code) {
      self->deadline_.cancel();
      if (code == asio::error::operation_aborted) code = asio::error::timed_out;
      if (code) return done(self->error_of("connecting to ", code));
      self->socket_.set_option(asio::ip::tcp::no_delay(true), code);
      done({});
    });
  }

  void listen(Stream::Handlers handlers) {
    handlers_ = std::make_shared<Stream::Handlers>(std::move(handlers));
    read();
  }

  void write(std::string_view bytes) {
    if (finishing_) return;
    waiting_.append(bytes);
    pump();
  }

  // Closes the sending direction after the queued bytes.
  void finish() {
    finishing_ = true;
    pump();
  }

  size_t queued() const { return waiting_.size() + sending_.size(); }

  void consumed(size_t bytes) {
    unconsumed_ -= std::min(bytes, unconsumed_);
    read();
  }

  // `flush`: queued bytes are still sent.
  void release(bool flush) {
    if (std::exchange(released_, true)) return;
    handlers_.reset();
    if (!flush || queued() == 0) return drop();
    close_after(kTcpFlushTime);
  }

 private:
  Error error_of(const char* action, error_code code) const {
    return Error(Code::kUnavailable, action + peer_ + ": " + code.message());
  }

  void close_after(std::chrono::seconds time) {
    deadline_.expires_after(time);
    deadline_.async_wait([self = shared_from_this()](error_code cancelled) {
      if (!cancelled) self->drop();
    });
  }

  void drop() {
    error_code ignored;
    socket_.close(ignored);
    deadline_.cancel();
  }

  void read() {
    if (!handlers_ || unconsumed_ >= kRoomBytes || std::exchange(reading_, true)) return;
    socket_.async_read_some(
        asio::buffer(received_),
        [self = shared_from_this()](error_code code, size_t n) { self->on_read(code, n); });
  }

  void on_read(error_code code, size_t n) {
    auto h = handlers_;
    if (!h) return;
    if (code) {
      release(false);
      if (h->ended)
        h->ended(code == asio::error::eof ? End{} : End{error_of("reading from ", code)});
      return;
    }
    unconsumed_ += n;
    if (h->data) h->data(Channel::kOut, {received_.data(), n});
    reading_ = false;  // not before: the buffer was in use
    read();
  }

  void pump() {
    if (!sending_.empty()) return;
    if (waiting_.empty()) {
      error_code ignored;
      if (finishing_) socket_.shutdown(asio::socket_base::shutdown_send, ignored);
      if (released_) drop();
      return;
    }
    sending_.swap(waiting_);
    asio::async_write(
        socket_, asio::buffer(sending_),
        [self = shared_from_this()](error_code code, size_t) { self->on_sent(code); });
  }

  // A server may answer and close before it has read everything, so only reading ends the stream.
  void on_sent(error_code code) {
    bool was_full = queued() >= kRoomBytes;
    sending_.clear();
    if (code) {
      waiting_.clear();
      finishing_ = true;
    }
    pump();
    if (auto h = handlers_; was_full && queued() < kRoomBytes && h && h->room) h->room();
  }

  asio::ip::tcp::socket socket_;
  asio::steady_timer deadline_;
  std::string peer_;
  std::shared_ptr<Stream::Handlers> handlers_;
  std::array<char, kTcpReadBytes> received_{};
  std::string waiting_, sending_;
  size_t unconsumed_ = 0;
  bool reading_ = false, finishing_ = false, released_ = false;
};

class TcpStream final : public Stream {
 public:
  explicit TcpStream(std::shared_ptr<TcpConnection> connection)
      : connection_(std::move(connection)) {}
  ~TcpStream() override { connection_->release(false); }
  void listen(Handlers handlers) override { connection_->listen(std::move(handlers)); }
  void open() override {}
  void write(Channel, std::string_view bytes) override { connection_->write(bytes); }
  void close(Channel channel) override {
    if (channel == Channel::kIn) connection_->finish();
  }
  size_t queued() const override { return connection_->queued(); }
  void consumed(size_t bytes) override { connection_->consumed(bytes); }
  void end(End end) override { connection_->release(end.status.ok()); }

 private:
  std::shared_ptr<TcpConnection> connection_;
};

}  // namespace

void dial_tcp(asio::io_context& loop, const std::string& address, int port,
              StreamHost::Dialed done) {
  error_code malformed;
  asio::ip::address parsed = asio::ip::make_address(address, malformed);
  if (malformed) return done(Error(Code::kUnavailable, "\"" + address + "\" is no IP address"));
  auto connection = std::make_shared<TcpConnection>(loop, ip::with_port(address, port));
  connection->connect({parsed, static_cast<uint16_t>(port)},
                      [connection, done = std::move(done)](Status connected) {
                        if (!connected) return done(connected.error());
                        done(std::unique_ptr<Stream>(std::make_unique<TcpStream>(connection)));
                      });
}

}  // namespace kubus::stream
