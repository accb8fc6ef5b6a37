#include "services/common/net/bytestream/shared_port.h"

#include <sys/socket.h>

#include <array>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cerrno>
#include <map>

#include "schemas/lib/base/lifetime.h"

namespace kubus::stream {
namespace {

using AnySocket = boost::asio::generic::stream_protocol::socket;
using PortError = boost::system::error_code;

constexpr unsigned char kTlsHandshake = 0x16, kZmtpSignature = 0xff;
constexpr std::chrono::seconds kPauseAfterFailedAccept{1};

// Copies bytes both ways until one side ends. Has no buffers of its own: bytes stay in the kernel
// until the other side has accepted them.
class Relay : public std::enable_shared_from_this<Relay> {
 public:
  Relay(AnySocket client, AnySocket server, std::shared_ptr<bool> counted)
      : ends_{std::move(client), std::move(server)}, counted_(std::move(counted)) {}

  void copy(size_t from) {
    constexpr size_t kAtOnce = 64 << 10;
    AnySocket &in = ends_.at(from), &out = ends_.at(1 - from);
    auto again = [self = shared_from_this(), from](PortError code = {}) {
      code ? self->close() : self->copy(from);
    };
    std::array<char, kAtOnce> bytes;  // NOLINT(*-member-init): recv() fills it
    ssize_t read = ::recv(in.native_handle(), bytes.data(), kAtOnce, MSG_PEEK | MSG_DONTWAIT);
    if (read < 0 && errno == EAGAIN) return in.async_wait(AnySocket::wait_read, again);
    if (read <= 0) return close();
    ssize_t sent = ::send(out.native_handle(), bytes.data(), static_cast<size_t>(read),
                          MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno == EAGAIN) return out.async_wait(AnySocket::wait_write, again);
    // If `out` is closed, the other direction still delivers its last bytes, and then ends both.
    if (sent < 0) return;
    ::recv(in.native_handle(), bytes.data(), static_cast<size_t>(sent), MSG_DONTWAIT);
    boost::asio::post(in.get_executor(), again);
  }

 private:
  void close() {
    PortError ignored;
    for (AnySocket& end : ends_) end.close(ignored);
  }

  std::array<AnySocket, 2> ends_;
  std::shared_ptr<bool> counted_;
};

}  // namespace

struct SharedPort::Impl {
  using Tcp = boost::asio::ip::tcp;
  struct Silent {
    Tcp::socket socket;
    boost::asio::steady_timer timer;
  };

  Impl(boost::asio::io_context& l, SharedPortOptions o)
      : loop(l), options(std::move(o)), acceptor(l), pause(l) {}

  Status listen() {
    PortError code;
    Tcp::endpoint endpoint(boost::asio::ip::make_address(options.address, code), options.port);
    if (!code) acceptor.open(endpoint.protocol(), code);
    if (!code) acceptor.set_option(Tcp::acceptor::reuse_address(true), code);
    if (!code) acceptor.bind(endpoint, code);
    if (!code) acceptor.listen(Tcp::acceptor::max_listen_connections, code);
    if (!code) options.port = acceptor.local_endpoint(code).port();
    if (!code) return {};
    return Error(Code::kUnavailable, "cannot listen on " + options.address + ":" +
                                         std::to_string(options.port) + ": " + code.message());
  }

  void accept() {
    acceptor.async_accept(lifetime.bind([this](PortError code, Tcp::socket socket) {
      if (code) {
        pause.expires_after(kPauseAfterFailedAccept);
        return pause.async_wait(lifetime.bind([this](PortError) { accept(); }));
      }
      wait_for_first_byte(std::move(socket));
      accept();
    }));
  }

  void wait_for_first_byte(Tcp::socket socket) {
    if (silent.size() >= options.max_silent) silent.erase(silent.begin());
    uint64_t id = ++accepted;
    Silent added{std::move(socket), boost::asio::steady_timer(loop, options.max_silence)};
    Silent& one = silent.emplace(id, std::move(added)).first->second;
    one.timer.async_wait(lifetime.bind([this, id](PortError) { silent.erase(id); }));
    one.socket.async_receive(boost::asio::buffer(&first, 1), Tcp::socket::message_peek,
                             lifetime.bind([this, id](PortError, size_t) { on_first_byte(id); }));
  }

  void on_first_byte(uint64_t id) {
    auto taken = silent.extract(id);
    if (!taken) return;
    Tcp::socket& socket = taken.mapped().socket;
    // Again, because all connections share `first`.
    if (::recv(socket.native_handle(), &first, 1, MSG_PEEK | MSG_DONTWAIT) != 1) return;
    if (first == kTlsHandshake && options.on_tls) return options.on_tls(socket.release());
    if (first == kZmtpSignature) relay(std::move(socket));
  }

  void relay(Tcp::socket client) {
    if (static_cast<size_t>(relays.use_count()) > options.max_relayed()) return;
    using Local = boost::asio::local::stream_protocol;
    PortError code;
    client.set_option(Tcp::no_delay(true), code);
    Local::socket server(loop);
    server.open(Local(), code);
    if (!code) server.connect(Local::endpoint('\0' + options.socket_name), code);
    if (code) return;
    auto both = std::make_shared<Relay>(std::move(client), std::move(server), relays);
    both->copy(0);
    both->copy(1);
  }

  boost::asio::io_context& loop;
  SharedPortOptions options;
  Tcp::acceptor acceptor;
  boost::asio::steady_timer pause;
  std::map<uint64_t, Silent> silent;  // oldest first
  uint64_t accepted = 0;
  unsigned char first = 0;
  std::shared_ptr<bool> relays = std::make_shared<bool>();  // each relay has a copy
  Lifetime lifetime;
};

Result<std::unique_ptr<SharedPort>> SharedPort::open(boost::asio::io_context& loop,
                                                     SharedPortOptions options) {
  auto impl = std::make_shared<Impl>(loop, std::move(options));
  if (Status s = impl->listen(); !s) return s.error();
  impl->accept();
  return std::unique_ptr<SharedPort>(new SharedPort(std::move(impl)));
}

SharedPort::SharedPort(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
SharedPort::~SharedPort() = default;

uint16_t SharedPort::port() const {
  return impl_->options.port;
}

}  // namespace kubus::stream
