#include "services/common/net/http/websocket.h"

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/flat_stream.hpp>
#include <boost/beast/http.hpp>
#include <boost/beast/websocket.hpp>
#include <boost/beast/websocket/ssl.hpp>
#include <deque>

namespace kubus::http {
namespace {

namespace beast = boost::beast;
namespace http = beast::http;
namespace websocket = beast::websocket;
using boost::system::error_code;

constexpr size_t kPartBytes = 64 << 10;
constexpr auto kUpgradeTime = std::chrono::seconds(30), kServerSilence = std::chrono::seconds(30);

// What the handshake reads. Other headers may be larger than Beast's container takes.
http::request<http::empty_body> handshake_of(const HttpRequest& request) {
  constexpr size_t kMaxValue = 1024;
  http::request<http::empty_body> out(http::verb::get, "/", 11);
  for (const char* name :
       {"host", "upgrade", "connection", "sec-websocket-key", "sec-websocket-version"}) {
    std::string value = request.header(name);
    if (value.size() <= kMaxValue) out.set(name, value);
  }
  return out;
}

Error refusal_of(const websocket::response_type& response, const error_code& code) {
  constexpr size_t kMaxBody = 1024;
  if (code != websocket::error::upgrade_declined)
    return {Code::kUnavailable, "upgrading to a WebSocket: " + code.message()};
  std::string text = response.body().empty() ? "status " + std::to_string(response.result_int())
                                             : response.body().substr(0, kMaxBody);
  switch (response.result()) {
    case http::status::unauthorized:
      return {Code::kUnauthorized, text};
    case http::status::forbidden:
      return {Code::kForbidden, text};
    case http::status::not_found:
      return {Code::kNotFound, text};
    default:
      return {Code::kUnavailable, text};
  }
}

class Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(TlsStream stream, std::shared_ptr<void> keep)
      : stream_(std::move(stream)), keep_(std::move(keep)) {}

  void accept(const HttpRequest& request, std::string_view protocol) {
    // No end for a client that pauses: the kernel notices one that is gone.
    stream_.set_option(
        websocket::stream_base::timeout{kUpgradeTime, websocket::stream_base::none(), false});
    stream_.set_option(websocket::stream_base::decorator(
        [protocol = std::string(protocol)](websocket::response_type& r) {
          if (!protocol.empty()) r.set(http::field::sec_websocket_protocol, protocol);
        }));
    stream_.read_message_max(0);  // parts are passed on as they arrive
    request_ = handshake_of(request);
    writing_ = true;  // the answer goes first
    stream_.async_accept(request_, [self = shared_from_this()](error_code code) {
      self->writing_ = false;
      if (code) return self->drop();
      self->pump();
      self->read();
    });
  }

  void open(const WebSocketTarget& target, std::function<void(Status)> done) {
    stream_.set_option(websocket::stream_base::timeout{kUpgradeTime, kServerSilence, true});
    stream_.set_option(websocket::stream_base::decorator([target](websocket::request_type& r) {
      r.set(http::field::sec_websocket_protocol, target.protocol);
      for (const auto& [name, value] : target.headers) r.erase(name);
      for (const auto& [name, value] : target.headers) r.insert(name, value);
    }));
    stream_.read_message_max(0);
    bool ipv6 = target.host.find(':') != std::string::npos;
    std::string host = ipv6 ? "[" + target.host + "]" : target.host;
    auto response = std::make_shared<websocket::response_type>();
    stream_.async_handshake(
        *response, host.append(":").append(target.port), target.path,
        [self = shared_from_this(), response, done = std::move(done)](error_code code) {
          if (code) return done(refusal_of(*response, code));
          done({});
          self->read();
        });
  }

  void listen(WebSocket::Handlers handlers) {
    handlers_ = std::make_shared<WebSocket::Handlers>(std::move(handlers));
  }

  void send(std::string message, bool text) {
    if (gone_ || closing_) return;
    queued_ += message.size();
    out_.push_back({std::move(message), text});
    pump();
  }

  size_t queued_bytes() const { return queued_; }

  void pause(bool on) {
    paused_ = on;
    if (!on && stream_.is_open()) read();
  }

  void abandon() {
    handlers_.reset();
    if (!closing_) drop();
  }

  void close() {
    handlers_.reset();
    closing_ = true;
    pump();
  }

 private:
  void read() {
    if (gone_ || paused_ || std::exchange(reading_, true)) return;
    stream_.async_read_some(buffer_, kPartBytes,
                            [self = shared_from_this()](error_code code, size_t) {
                              if (code) return self->drop();
                              self->on_part();
                              // Not before: the buffer was in use.
                              self->reading_ = false;
                              self->read();
                            });
  }

  void on_part() {
    auto bytes = buffer_.cdata();
    bool begins = begins_;
    begins_ = stream_.is_message_done() || (begins && bytes.size() == 0);
    auto h = handlers_;
    if (h && h->message && bytes.size() > 0)
      h->message({static_cast<const char*>(bytes.data()), bytes.size()}, begins);
    buffer_.consume(buffer_.size());
  }

  void pump() {
    if (gone_ || writing_) return;
    if (out_.empty()) {
      if (closing_ && !std::exchange(closed_, true)) {
        // Waits for the client's close; what arrives before it is discarded.
        stream_.async_close(websocket::close_code::normal,
                            [self = shared_from_this()](error_code) { self->drop(); });
      }
      return;
    }
    writing_ = true;
    stream_.text(out_.front().text);
    stream_.async_write(
        boost::asio::buffer(out_.front().bytes),
        [self = shared_from_this()](error_code code, size_t) { self->on_written(code); });
  }

  void on_written(error_code code) {
    writing_ = false;
    if (code) return drop();
    bool was_full = queued_ >= kRoomBytes;
    queued_ -= out_.front().bytes.size();
    out_.pop_front();
    pump();
    auto h = handlers_;
    if (was_full && queued_ < kRoomBytes && h && h->room) h->room();
  }

  void drop() {
    if (std::exchange(gone_, true)) return;
    error_code ignored;
    beast::get_lowest_layer(stream_).close(ignored);
    auto h = std::exchange(handlers_, nullptr);
    if (h && h->gone) h->gone();
  }

  websocket::stream<beast::flat_stream<TlsStream>> stream_;  // a frame is one TLS record
  std::shared_ptr<void> keep_;
  http::request<http::empty_body> request_;
  beast::flat_buffer buffer_;
  std::shared_ptr<WebSocket::Handlers> handlers_;
  struct Message {
    std::string bytes;
    bool text;
  };
  std::deque<Message> out_;
  size_t queued_ = 0;
  bool reading_ = false, writing_ = false, paused_ = false, closing_ = false, closed_ = false,
       gone_ = false;
  bool begins_ = true;  // the next part is the first of a message
};

// The owner's handle. Without close(), its destruction breaks the connection off: the client sees
// that something is missing, and a client that doesn't read keeps no queue.
class Handle final : public WebSocket {
 public:
  explicit Handle(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
  ~Handle() override { impl_->abandon(); }
  void listen(Handlers handlers) override { impl_->listen(std::move(handlers)); }
  void send(std::string message) override { impl_->send(std::move(message), false); }
  void send_text(std::string message) override { impl_->send(std::move(message), true); }
  size_t queued_bytes() const override { return impl_->queued_bytes(); }
  void pause(bool on) override { impl_->pause(on); }
  void close() override { impl_->close(); }

 private:
  std::shared_ptr<Impl> impl_;
};

}  // namespace

std::shared_ptr<WebSocket> accept_websocket(TlsStream stream, const HttpRequest& request,
                                            std::string_view protocol, std::shared_ptr<void> keep) {
  auto impl = std::make_shared<Impl>(std::move(stream), std::move(keep));
  impl->accept(request, protocol);
  return std::make_shared<Handle>(std::move(impl));
}

void open_websocket(TlsStream stream, const WebSocketTarget& target, std::shared_ptr<void> keep,
                    WebSocketDialed done) {
  auto impl = std::make_shared<Impl>(std::move(stream), std::move(keep));
  impl->open(target, [impl, done = std::move(done)](const Status& status) {
    if (!status) return done(status.error());
    done(std::shared_ptr<WebSocket>(std::make_shared<Handle>(impl)));
  });
}

}  // namespace kubus::http
