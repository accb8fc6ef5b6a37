#include "services/gateway/auth/guards.h"

#include <utility>

namespace kubus::gateway {
namespace {

// By its query, or by the older paths /api/v1/watch/… and /apis/GROUP/VERSION/watch/….
bool asks_to_watch(const HttpRequest& request) {
  const std::vector<std::string>& s = request.segments;
  size_t at = !s.empty() && s[0] == "api" ? 2 : 3;
  return request.query_flag("watch") || (s.size() > at + 1 && s[at] == "watch");
}

}  // namespace

// A client, from its request to the end of the answer or of the upgraded connection.
class Guards::Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(bus::Clock& clock, std::shared_ptr<Connections> open, const std::string& key,
             std::string detail)
      : clock_(clock),
        open_(std::move(open)),
        entry_(open_->emplace(key, this)),
        detail_(std::move(detail)) {}
  Connection(const Connection&) = delete;
  ~Connection() { open_->erase(entry_); }

  const std::string& detail() const { return detail_; }

  // Returns the handlers for the server to own: they may own this connection's owner.
  std::shared_ptr<WebSocket::Handlers> listen(WebSocket::Handlers handlers) {
    auto shared = std::make_shared<WebSocket::Handlers>(std::move(handlers));
    handlers_ = shared;
    if (ended_) {
      late_ = clock_.after(bus::Duration(0),
                           [shared]() mutable { report_gone(std::exchange(shared, nullptr)); });
    }
    return shared;
  }
  void stop_listening() { handlers_.reset(); }

  static void report_gone(const std::shared_ptr<WebSocket::Handlers>& handlers) {
    if (auto gone = std::exchange(handlers->gone, nullptr)) gone();
  }

  // The server breaks a connection off when its exchange or socket is destroyed.
  void end() {
    ended_ = true;
    auto handlers = handlers_.lock();
    if (exchange && watching) exchange->finish();  // its client then reconnects without an error
    exchange.reset();
    socket.reset();
    if (handlers) report_gone(handlers);
  }

  std::shared_ptr<Exchange> exchange;  // both are null after end()
  std::shared_ptr<WebSocket> socket;
  bool watching = false;  // the exchange is a watch that has started

 private:
  bus::Clock& clock_;
  std::shared_ptr<Connections> open_;
  Connections::iterator entry_;
  std::string detail_;
  std::weak_ptr<WebSocket::Handlers> handlers_;
  std::unique_ptr<bus::Timer> late_;  // for a handler that began to listen after the end
  bool ended_ = false;
};

class Guards::GuardedSocket final : public WebSocket {
 public:
  explicit GuardedSocket(std::shared_ptr<Connection> connection) : c_(std::move(connection)) {}
  ~GuardedSocket() override {
    c_->stop_listening();
    c_->socket.reset();
  }

  void listen(Handlers handlers) override {
    auto h = c_->listen(std::move(handlers));
    if (!c_->socket) return;
    c_->socket->listen({[h](std::string_view part, bool begins) {
                          if (h->message) h->message(part, begins);
                        },
                        [h] {
                          if (h->room) h->room();
                        },
                        [h] { Connection::report_gone(h); }});
  }
  void send(std::string message) override {
    if (c_->socket) c_->socket->send(std::move(message));
  }
  void send_text(std::string message) override {
    if (c_->socket) c_->socket->send_text(std::move(message));
  }
  size_t queued_bytes() const override { return c_->socket ? c_->socket->queued_bytes() : 0; }
  void pause(bool on) override {
    if (c_->socket) c_->socket->pause(on);
  }
  void close() override {
    c_->stop_listening();
    if (c_->socket) c_->socket->close();
  }

 private:
  std::shared_ptr<Connection> c_;
};

class Guards::GuardedExchange final : public Exchange {
 public:
  explicit GuardedExchange(std::shared_ptr<Connection> connection)
      : c_(std::move(connection)), request_(c_->exchange->share_request()) {}
  ~GuardedExchange() override { c_->exchange.reset(); }

  const HttpRequest& request() const override { return *request_; }
  void set_peer(Peer peer) override { request_->peer = std::move(peer); }
  void respond(int status, std::string_view type, std::string body, Headers headers) override {
    if (!upgraded_) c_->stop_listening();
    if (c_->exchange) c_->exchange->respond(status, type, std::move(body), std::move(headers));
  }
  void start_stream(int status, std::string_view type, Headers headers) override {
    c_->watching = !complete_ && asks_to_watch(*request_);
    if (c_->exchange) c_->exchange->start_stream(status, type, std::move(headers));
  }
  void limit_pauses() override {
    complete_ = true;
    if (c_->exchange) c_->exchange->limit_pauses();
  }
  void write(Payload chunk) override {
    if (c_->exchange) c_->exchange->write(std::move(chunk));
  }
  size_t queued_bytes() const override { return c_->exchange ? c_->exchange->queued_bytes() : 0; }
  void on_room(std::function<void()> f) override {
    if (c_->exchange) c_->exchange->on_room(std::move(f));
  }
  void finish() override {
    c_->watching = false;
    if (!upgraded_) c_->stop_listening();
    if (c_->exchange) c_->exchange->finish();
  }
  std::shared_ptr<WebSocket> upgrade(std::string_view protocol) override {
    return guard(c_->exchange ? c_->exchange->upgrade(protocol) : nullptr);
  }
  std::shared_ptr<WebSocket> switch_protocols(Headers headers) override {
    return guard(c_->exchange ? c_->exchange->switch_protocols(std::move(headers)) : nullptr);
  }
  void on_gone(std::function<void()> f) override {
    if (upgraded_) return;
    auto h = c_->listen({{}, {}, std::move(f)});
    if (c_->exchange) c_->exchange->on_gone([h] { Connection::report_gone(h); });
  }

 private:
  std::shared_ptr<WebSocket> guard(std::shared_ptr<WebSocket> socket) {
    upgraded_ = true;
    c_->stop_listening();
    c_->socket = std::move(socket);
    return std::make_shared<GuardedSocket>(c_);
  }

  std::shared_ptr<Connection> c_;
  std::shared_ptr<HttpRequest> request_;  // outlives the server's exchange
  bool upgraded_ = false;
  bool complete_ = false;  // the stream is one answer, a part of which must not look like all
};

std::shared_ptr<Exchange> Guards::guard(const std::string& key, std::shared_ptr<Exchange> exchange,
                                        std::string detail) {
  auto connection = std::make_shared<Connection>(clock_, open_, key, std::move(detail));
  connection->exchange = std::move(exchange);
  return std::make_shared<GuardedExchange>(std::move(connection));
}

std::vector<std::string> Guards::keys() const {
  std::vector<std::string> out;
  for (auto at = open_->begin(); at != open_->end(); at = open_->upper_bound(at->first))
    out.push_back(at->first);
  return out;
}

void Guards::end(const std::string& key, const std::function<bool(const std::string&)>& stays) {
  std::vector<std::shared_ptr<Connection>> ended;
  for (auto [at, last] = open_->equal_range(key); at != last; ++at) {
    if (!stays || !stays(at->second->detail())) ended.push_back(at->second->shared_from_this());
  }
  for (const auto& connection : ended) connection->end();
}

}  // namespace kubus::gateway
