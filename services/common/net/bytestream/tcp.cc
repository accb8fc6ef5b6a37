#include "services/common/net/bytestream/tcp.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <utility>

#include "schemas/lib/base/ip.h"
#include "services/common/net/bytestream/socket_link.h"

namespace kubus::stream {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

// Shorter than the time that the connecting end of a stream waits for it to open.
constexpr auto kTcpConnectTime = std::chrono::seconds(20);
// For the bytes that are queued when the stream ends.
constexpr auto kTcpFlushTime = std::chrono::seconds(10);

class TcpConnection final : public SocketLink {
 public:
  TcpConnection(asio::io_context& loop, std::string peer)
      : SocketLink(loop), deadline_(loop), peer_(std::move(peer)) {}

  void connect(const asio::ip::tcp::endpoint& to, std::function<void(Status)> done) {
    close_after(kTcpConnectTime);
    socket_.async_connect(
        to, [self = shared_as<TcpConnection>(), done = std::move(done)](error_code code) {
          self->deadline_.cancel();
          if (code == asio::error::operation_aborted) code = asio::error::timed_out;
          if (code) return done(self->error_of("connecting to ", code));
          self->socket_.set_option(asio::ip::tcp::no_delay(true), code);
          done({});
        });
  }

 private:
  void release(bool flush) override {
    if (std::exchange(released_, true)) return;
    handlers_.reset();
    if (!flush || queued() == 0) return drop();
    close_after(kTcpFlushTime);
  }

  void on_read_error(error_code code) override {
    auto h = handlers_;
    release(false);
    if (h->ended) h->ended(code == asio::error::eof ? End{} : End{error_of("reading from ", code)});
  }

  void on_all_sent() override {
    if (released_) drop();
  }

  Error error_of(const char* action, error_code code) const {
    return Error(Code::kUnavailable, action + peer_ + ": " + code.message());
  }

  void close_after(std::chrono::seconds time) {
    deadline_.expires_after(time);
    deadline_.async_wait([self = shared_as<TcpConnection>()](error_code cancelled) {
      if (!cancelled) self->drop();
    });
  }

  void drop() {
    error_code ignored;
    socket_.close(ignored);
    deadline_.cancel();
  }

  asio::steady_timer deadline_;
  std::string peer_;
  bool released_ = false;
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
                        done(connection->as_stream());
                      });
}

}  // namespace kubus::stream
