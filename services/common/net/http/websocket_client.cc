#include "services/common/net/http/websocket_client.h"

#include <boost/asio/connect.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <optional>

#include "services/common/net/http/websocket.h"

namespace kubus::http {
namespace {

class WebSocketDial : public std::enable_shared_from_this<WebSocketDial> {
 public:
  WebSocketDial(boost::asio::io_context& loop, WebSocketTarget target, WebSocketDialed done)
      : loop_(loop),
        target_(std::move(target)),
        done_(std::move(done)),
        resolver_(loop),
        deadline_(loop) {}

  void start() {
    constexpr auto kDialTime = std::chrono::seconds(20);
    if (!done_) return;
    if (Status s = set_tls(); !s) return finish(s.error());
    deadline_.expires_after(kDialTime);
    deadline_.async_wait([self = shared_from_this()](ErrorCode cancelled) {
      if (!cancelled) self->finish(Error(Code::kTimeout, "no answer within 20 seconds"));
    });
    resolver_.async_resolve(
        target_.host, target_.port,
        [self = shared_from_this()](ErrorCode code, const Resolver::results_type& found) {
          if (self->passed("resolving the name", code)) self->connect(found);
        });
  }

  void cancel() {
    done_ = nullptr;
    resolver_.cancel();
    deadline_.cancel();
    ErrorCode ignored;
    if (stream_) stream_->next_layer().close(ignored);
  }

 private:
  using ErrorCode = boost::system::error_code;
  using Resolver = boost::asio::ip::tcp::resolver;
  using Tls = boost::asio::ssl::context;

  Status set_tls() {
    using boost::asio::buffer;
    ErrorCode code;
    auto invalid = [&](const std::string& what) {
      return Error(Code::kBadRequest, what + " is invalid: " + code.message());
    };
    SSL_CTX_set_min_proto_version(tls_->native_handle(), TLS1_2_VERSION);
    if (target_.authority_pem.empty()
            ? tls_->set_default_verify_paths(code)
            : tls_->add_certificate_authority(buffer(target_.authority_pem), code))
      return invalid("the certificate authority");
    if (target_.certificate_pem.empty()) return {};
    if (tls_->use_certificate_chain(buffer(target_.certificate_pem), code))
      return invalid("the client certificate");
    if (tls_->use_private_key(buffer(target_.key_pem), Tls::pem, code))
      return invalid("the client key");
    return {};
  }

  void connect(const Resolver::results_type& endpoints) {
    stream_.emplace(loop_, *tls_);
    boost::asio::async_connect(stream_->next_layer(), endpoints,
                               [self = shared_from_this()](ErrorCode code, const auto&) {
                                 if (self->passed("connecting", code)) self->shake_hands();
                               });
  }

  void shake_hands() {
    const std::string& name = target_.server_name.empty() ? target_.host : target_.server_name;
    ErrorCode ignored, is_name;
    stream_->next_layer().set_option(boost::asio::ip::tcp::no_delay(true), ignored);
    boost::asio::ip::make_address(name, is_name);
    if (is_name) SSL_set_tlsext_host_name(stream_->native_handle(), name.c_str());
    if (target_.verifies) {
      stream_->set_verify_mode(boost::asio::ssl::verify_peer);
      stream_->set_verify_callback(boost::asio::ssl::host_name_verification(name));
    }
    stream_->async_handshake(boost::asio::ssl::stream_base::client,
                             [self = shared_from_this()](ErrorCode code) {
                               if (self->passed("TLS", code)) self->upgrade();
                             });
  }

  void upgrade() {
    open_websocket(*std::move(stream_), target_, tls_,
                   [self = shared_from_this()](Result<std::shared_ptr<WebSocket>> socket) {
                     self->finish(std::move(socket));
                   });
    stream_.reset();
  }

  bool passed(const std::string& step, ErrorCode code) {
    if (code) finish(Error(Code::kUnavailable, step + ": " + code.message()));
    return done_ != nullptr;
  }

  void finish(Result<std::shared_ptr<WebSocket>> socket) {
    WebSocketDialed done = std::move(done_);
    cancel();
    if (done) done(std::move(socket));
  }

  boost::asio::io_context& loop_;
  WebSocketTarget target_;
  WebSocketDialed done_;
  Resolver resolver_;
  boost::asio::steady_timer deadline_;
  std::shared_ptr<Tls> tls_ = std::make_shared<Tls>(Tls::tls_client);
  std::optional<TlsStream> stream_;
};

}  // namespace

std::shared_ptr<void> dial_websocket(boost::asio::io_context& loop, WebSocketTarget target,
                                     WebSocketDialed done) {
  auto dial = std::make_shared<WebSocketDial>(loop, std::move(target), std::move(done));
  boost::asio::post(loop, [dial] { dial->start(); });
  return {nullptr, [dial](void*) { dial->cancel(); }};
}

}  // namespace kubus::http
