#include "services/gateway/streams/messages.h"

#include "schemas/lib/codec/scalars.h"
#include "services/gateway/streams/protocols.h"

namespace kubus::gateway {
namespace {

constexpr const char *kBinary = "binary.k8s.io", *kBase64 = "base64.binary.k8s.io";

enum class Encoding : uint8_t { kText, kBinary, kBase64 };

std::optional<std::string> log_protocol(const HttpRequest& request) {
  return choose_protocol(request, {kBinary, kBase64, ""});
}

class MessageExchange final : public Exchange,
                              public std::enable_shared_from_this<MessageExchange> {
 public:
  MessageExchange(std::shared_ptr<Exchange> exchange, std::string protocol, Encoding encoding)
      : exchange_(std::move(exchange)), protocol_(std::move(protocol)), encoding_(encoding) {}

  const HttpRequest& request() const override { return exchange_->request(); }
  void set_peer(Peer peer) override { exchange_->set_peer(std::move(peer)); }

  void respond(int status, std::string_view content_type, std::string body,
               Headers headers) override {
    if (!socket_) exchange_->respond(status, content_type, std::move(body), std::move(headers));
  }

  void start_stream(int, std::string_view, Headers) override {
    if (socket_) return;
    socket_ = exchange_->upgrade(protocol_);
    WebSocket::Handlers h;
    h.room = [weak = weak_from_this()] {
      auto self = weak.lock();
      if (self && self->room_) self->room_();
    };
    h.gone = [weak = weak_from_this()] {
      auto self = weak.lock();
      if (!self) return;
      if (auto gone = std::exchange(self->gone_, nullptr)) gone();
    };
    socket_->listen(std::move(h));
  }

  void limit_pauses() override {}

  void write(Payload chunk) override {
    if (!socket_) return;
    std::string text(as_text(chunk.view()));
    if (encoding_ == Encoding::kBinary) return socket_->send(std::move(text));
    socket_->send_text(encoding_ == Encoding::kText ? std::move(text)
                                                    : codec::base64(chunk.view()));
  }

  size_t queued_bytes() const override { return socket_ ? socket_->queued_bytes() : 0; }
  void on_room(std::function<void()> f) override { room_ = std::move(f); }

  void finish() override {
    if (socket_) socket_->close();
  }

  std::shared_ptr<WebSocket> upgrade(std::string_view protocol) override {
    return exchange_->upgrade(protocol);
  }

  std::shared_ptr<WebSocket> switch_protocols(Headers headers) override {
    return exchange_->switch_protocols(std::move(headers));
  }

  void on_gone(std::function<void()> f) override {
    gone_ = std::move(f);
    if (!socket_) exchange_->on_gone(gone_);
  }

 private:
  std::shared_ptr<Exchange> exchange_;
  std::string protocol_;
  Encoding encoding_;
  std::shared_ptr<WebSocket> socket_;
  std::function<void()> room_, gone_;
};

}  // namespace

std::shared_ptr<Exchange> watch_over_websocket(std::shared_ptr<Exchange> exchange) {
  // Any subprotocol will do, but browsers need one of theirs back.
  std::vector<std::string> offered = offered_protocols(exchange->request());
  std::string protocol = offered.empty() ? "" : offered.front();
  return std::make_shared<MessageExchange>(std::move(exchange), protocol, Encoding::kText);
}

Status check_log_upgrade(const HttpRequest& request) {
  if (!is_websocket(request) || log_protocol(request)) return {};
  return Error(Code::kBadRequest, "a log is sent over a WebSocket with the subprotocol " +
                                      std::string(kBinary) + ", " + kBase64 + " or none");
}

std::shared_ptr<Exchange> log_over_websocket(std::shared_ptr<Exchange> exchange) {
  std::string protocol = *log_protocol(exchange->request());
  Encoding encoding = protocol == kBase64 ? Encoding::kBase64 : Encoding::kBinary;
  return std::make_shared<MessageExchange>(std::move(exchange), protocol, encoding);
}

}  // namespace kubus::gateway
