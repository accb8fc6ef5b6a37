#include "services/common/net/http/answer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "schemas/lib/base/numbers.h"
#include "services/common/net/http/connection.h"
#include "services/common/net/http/tunnel.h"
#include "services/common/net/http/websocket.h"

namespace kubus::http {
namespace {

class ServerExchange final : public Exchange {
 public:
  ServerExchange(Connection& connection, std::shared_ptr<Answer> answer, HttpRequest request)
      : answer_(std::move(answer)),
        connection_(connection.shared_from_this()),
        request_(std::make_shared<HttpRequest>(std::move(request))) {
    answer_->only_head = request_->method == "HEAD";
  }
  ServerExchange(const ServerExchange&) = delete;
  ~ServerExchange() override {
    if (is_open()) break_off();
    if (answer_->over) answer_->on_gone = nullptr;
  }

  const HttpRequest& request() const override { return *request_; }
  std::shared_ptr<HttpRequest> share_request() const override { return request_; }
  void set_peer(Peer peer) override {
    connection_->set_authenticated();
    request_->peer = std::move(peer);
  }

  void respond(int status, std::string_view content_type, std::string body,
               Headers headers) override {
    if (!is_open() || answer_->started) return;
    // The answer to a HEAD has no body, and its length may be unknown.
    if (!answer_->only_head || !body.empty()) answer_->length = body.size();
    start(status, content_type, std::move(headers));
    write(text_chunk(std::move(body)));
    finish();
  }

  void start_stream(int status, std::string_view content_type, Headers headers) override {
    if (!is_open() || answer_->started) return;
    answer_->may_pause = !limited_;
    auto length =
        std::ranges::find(headers, std::string("Content-Length"), &Headers::value_type::first);
    if (limited_ && length != headers.end()) {
      answer_->length = parse_integer<size_t>(length->second);
      headers.erase(length);
    }
    start(status, content_type, std::move(headers));
  }

  void limit_pauses() override { limited_ = true; }

  void write(Payload chunk) override {
    if (!is_open() || !answer_->started || chunk.empty()) return;
    if (!answer_->only_head) {
      answer_->queued += chunk.size();
      answer_->body.push_back(std::move(chunk));
    }
    wake();
  }

  void finish() override {
    if (!is_open() || !answer_->started) return;
    answer_->finished = true;
    wake();
  }

  size_t queued_bytes() const override { return answer_->queued; }

  std::shared_ptr<WebSocket> upgrade(std::string_view protocol) override {
    if (!connection_->protocol().leave()) return nullptr;
    upgraded_ = true;
    return accept_websocket(connection_->release(), *request_, protocol, connection_);
  }

  std::shared_ptr<WebSocket> switch_protocols(Headers headers) override {
    constexpr int kSwitchingProtocols = 101;
    auto early = connection_->protocol().leave();
    if (!early) return nullptr;
    upgraded_ = true;
    auto socket = open_tunnel(connection_->release(), *std::move(early), connection_);
    socket->send(head_text(kSwitchingProtocols, headers) + "\r\n");
    return socket;
  }

  void on_room(std::function<void()> f) override {
    if (is_open())
      answer_->on_room = f ? std::make_shared<std::function<void()>>(std::move(f)) : nullptr;
  }

  void on_gone(std::function<void()> f) override {
    if (answer_->finished || upgraded_) return;
    answer_->on_gone = std::move(f);
    if (!answer_->over) return;
    // The client left while the caller waited, as for the store. The caller isn't ready for it yet.
    connection_->post([answer = answer_] {
      if (auto gone = std::exchange(answer->on_gone, nullptr)) gone();
    });
  }

 private:
  bool is_open() const { return !answer_->over && !answer_->finished; }

  void start(int status, std::string_view content_type, Headers headers) {
    if (!content_type.empty()) headers.emplace(headers.begin(), "Content-Type", content_type);
    answer_->started = true;
    answer_->status = status;
    answer_->headers = std::move(headers);
    wake();
  }

  void wake() {
    if (std::exchange(answer_->woken, true)) return;
    connection_->protocol().wake(answer_);
    connection_->flush_soon();
  }

  // The client still gets what one batch can carry at once, such as the last lines of a log.
  void break_off() {
    answer_->broken = true;
    answer_->on_room = nullptr;
    auto gone = std::exchange(answer_->on_gone, nullptr);
    if (answer_->queued > kBatchBytes) answer_->end(false);
    answer_->woken = false;
    wake();
    if (gone) gone();
  }

  std::shared_ptr<Answer> answer_;
  std::shared_ptr<Connection> connection_;
  bool limited_ = false, upgraded_ = false;
  std::shared_ptr<HttpRequest> request_;
};

}  // namespace

void Answer::take(size_t count, std::string* out) {
  while (count > 0 && !body.empty()) {
    std::string_view part = as_text(body.front().view()).substr(taken, count);
    out->append(part);
    count -= part.size();
    queued -= part.size();
    taken += part.size();
    if (taken < body.front().size()) break;
    taken = 0;
    body.pop_front();
  }
}

void Answer::report_room() const {
  if (auto room = queued < kRoomBytes ? on_room : nullptr) (*room)();
}

void Answer::end(bool sent) {
  if (std::exchange(over, true)) return;
  body.clear();
  queued = taken = 0;
  // Destroyed last: they may own the exchange.
  auto room = std::exchange(on_room, nullptr);
  auto gone = std::exchange(on_gone, nullptr);
  if (gone && !sent) gone();
}

void start_exchange(Connection& connection, std::shared_ptr<Answer> answer, HttpRequest request,
                    bool valid_target) {
  constexpr int kBadRequest = 400;
  request.peer = connection.peer();
  request.address = connection.address();
  auto exchange =
      std::make_shared<ServerExchange>(connection, std::move(answer), std::move(request));
  if (valid_target) return connection.server().handler(std::move(exchange));
  exchange->respond(kBadRequest, "text/plain", "malformed percent-encoding in the URL\n", {});
}

void report_more(Connection& connection, std::shared_ptr<StreamedBody> body) {
  connection.post([body = std::move(body)] {
    if (auto more = body->on_more) more();
  });
}

void refuse_large(Connection& connection, std::shared_ptr<Answer> answer, int status) {
  const HttpOptions& options = connection.server().options;
  std::string text = status == kBodyTooLarge ? fmt::format("the request body exceeds {} bytes\n",
                                                           options.max_body_bytes)
                     : status == kUrlTooLong
                         ? fmt::format("the URL exceeds {} bytes\n", options.max_header_bytes)
                         : fmt::format("too many headers, or with the URL more than {} bytes\n",
                                       options.max_header_bytes);
  refuse_request(connection, std::move(answer), status, std::move(text));
}

void refuse_request(Connection& connection, std::shared_ptr<Answer> answer, int status,
                    std::string text) {
  ServerExchange(connection, std::move(answer), {})
      .respond(status, "text/plain", std::move(text), {});
}

}  // namespace kubus::http
