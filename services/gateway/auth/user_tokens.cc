#include "services/gateway/auth/user_tokens.h"

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/token/person.h"

namespace kubus::gateway {

// A client with a token, from its request to the end of the answer or of the upgraded connection.
class UserTokens::Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(bus::Clock& clock, std::shared_ptr<Connections> open, const std::string& user,
             std::string digest)
      : clock_(clock),
        open_(std::move(open)),
        entry_(open_->emplace(user, this)),
        digest_(std::move(digest)) {}
  Connection(const Connection&) = delete;
  ~Connection() { open_->erase(entry_); }

  const std::string& digest() const { return digest_; }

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
    exchange.reset();
    socket.reset();
    if (handlers) report_gone(handlers);
  }

  std::shared_ptr<Exchange> exchange;  // both are null after end()
  std::shared_ptr<WebSocket> socket;

 private:
  bus::Clock& clock_;
  std::shared_ptr<Connections> open_;
  Connections::iterator entry_;
  std::string digest_;
  std::weak_ptr<WebSocket::Handlers> handlers_;
  std::unique_ptr<bus::Timer> late_;  // for a handler that began to listen after the end
  bool ended_ = false;
};

class UserTokens::GuardedSocket final : public WebSocket {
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

class UserTokens::GuardedExchange final : public Exchange {
 public:
  explicit GuardedExchange(std::shared_ptr<Connection> connection)
      : c_(std::move(connection)), request_(c_->exchange->request()) {}
  ~GuardedExchange() override { c_->exchange.reset(); }

  const HttpRequest& request() const override { return request_; }
  void set_peer(Peer peer) override { request_.peer = std::move(peer); }
  void respond(int status, std::string_view type, std::string body, Headers headers) override {
    if (!upgraded_) c_->stop_listening();
    if (c_->exchange) c_->exchange->respond(status, type, std::move(body), std::move(headers));
  }
  void start_stream(int status, std::string_view type, Headers headers) override {
    if (c_->exchange) c_->exchange->start_stream(status, type, std::move(headers));
  }
  void limit_pauses() override {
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
  HttpRequest request_;  // outlives the server's exchange
  bool upgraded_ = false;
};

void UserTokens::authenticate(const std::string& bearer, std::shared_ptr<Exchange> exchange,
                              Done done) {
  std::string name(token::person_of(bearer)), digest = token::digest_of(bearer);
  read_user(name, [this, name, digest, exchange, done](Result<Object> user) {
    if (!user && user.error().code != Code::kNotFound) return done(user.error());
    if (!user || !token::has_digest(*user, digest)) {
      return done(Error(Code::kUnauthorized,
                        "Unauthorized: the token is unknown, or its user was deleted"));
    }
    exchange->set_peer({name, {}, std::string(user->uid())});
    auto connection = std::make_shared<Connection>(ports_.clock, open_, name, digest);
    connection->exchange = exchange;
    done(std::shared_ptr<Exchange>(std::make_shared<GuardedExchange>(std::move(connection))));
  });
}

void UserTokens::read_user(const std::string& name, kit::Client::Done<Object> done) {
  static const schema::KindInfo& kUsers = schema::builtin_kind("kubus.io", "users");
  client_.call(kit::request_for(wire::Verb::Get, {&kUsers, "", name}),
               [this, name, done](Result<kit::Answer> answer) {
                 Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
                 if (!s) return done(s.error());
                 const auto* bytes = answer->outcome().object();
                 auto user =
                     bytes ? Object::from(kUsers,
                                          answer->payload().part({bytes->data(), bytes->size()}))
                           : std::nullopt;
                 if (!user) return done(Error(Code::kInternal, "the store sent a malformed user"));
                 done(*std::move(user));
                 follow(name, Revision(answer->outcome().revision()));
               });
}

// Ensures that every change of the User after `read_at` leads to a check.
void UserTokens::follow(const std::string& name, Revision read_at) {
  if (!feed_) {
    feed_ = std::make_unique<kit::Feed>(
        ports_, client_, bus::LaneId{"kubus.io", "users", "", "", ""}, read_at,
        [this](const kit::EventView& event) { check(string_of(event->name())); },
        [this] {
          expired_ = true;
          check_all();
        });
  } else if (std::exchange(expired_, false)) {
    feed_->restart(read_at);
  } else if (feed_->position() > read_at) {
    check(name);  // an event may have overtaken the answer
  }
}

// Events of Users have no content.
void UserTokens::check(const std::string& name) {
  if (!open_->contains(name)) return;
  read_user(name, [this, name](Result<Object> user) {
    if (!user && user.error().code != Code::kNotFound) {
      retry_ = ports_.clock.after(std::chrono::seconds(1), [this] { check_all(); });
      return;
    }
    std::vector<std::shared_ptr<Connection>> ended;
    for (auto [at, end] = open_->equal_range(name); at != end; ++at) {
      if (!user || !token::has_digest(*user, at->second->digest()))
        ended.push_back(at->second->shared_from_this());
    }
    for (const auto& connection : ended) connection->end();
  });
}

void UserTokens::check_all() {
  for (auto at = open_->begin(); at != open_->end(); at = open_->upper_bound(at->first))
    check(at->first);
}

}  // namespace kubus::gateway
