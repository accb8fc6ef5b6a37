#include "cli/ui/gateway_link.h"

#include <algorithm>
#include <cstdio>

#include "cli/command/remote.h"
#include "cli/ui/guard.h"
#include "schemas/lib/base/error_codes.h"

namespace kubus::cli {
namespace {

void start_passed_answer(http::Exchange& exchange, int status, const http::Headers& received) {
  constexpr int kNoContent = 204;
  http::Headers headers = ui_data_headers();
  bool endless = false;
  for (const auto& [name, value] : received) {
    if (name == "content-type" || name == "warning" || name == "retry-after")
      headers.emplace_back(name, value);
    // The gateway closes the connection after a watch or a log, and keeps it after other answers.
    if (name == "connection" && value == "close") endless = true;
  }
  if (status == kNoContent) return exchange.respond(status, "", "", std::move(headers));
  if (!endless) exchange.limit_pauses();
  exchange.start_stream(status, "", std::move(headers));
}

}  // namespace

GatewayLink::~GatewayLink() {
  while (!passages_.empty()) passages_.extract(passages_.begin());  // see end()
}

void GatewayLink::pass(std::shared_ptr<http::Exchange> exchange) {
  const http::HttpRequest& r = exchange->request();
  if (r.method == "HEAD" || !r.header("upgrade").empty() || !r.target.starts_with('/')) {
    return answer_ui_error(
        *exchange, Error(Code::kBadRequest, "`kubus ui` passes on only the dashboard's requests"));
  }
  uint64_t id = ++last_id_;
  exchange->on_gone([this, id] { end(id, {}); });
  passages_[id].exchange = std::move(exchange);
  when_connected([this, id](const Status& connected) {
    auto found = passages_.find(id);
    if (found != passages_.end()) connected ? send(id, &found->second) : end(id, connected);
  });
}

void GatewayLink::get(const std::string& path,
                      const std::function<void(Result<http::ClientAnswer>)>& done) {
  when_connected([this, path, done](const Status& connected) {
    constexpr size_t kMaxBytes = 64 << 10;
    constexpr std::chrono::seconds kMaxWait{30};
    if (!connected) return done(connected.error());
    http::ClientRequest request = remote::request_to(target_, "GET", path);
    request.timeout = kMaxWait;
    client_->fetch(std::move(request), kMaxBytes, done);
  });
}

void GatewayLink::post(const std::string& path, std::string json, std::chrono::seconds timeout,
                       const std::function<void(Result<http::ClientAnswer>)>& done) {
  when_connected([this, path, json = std::move(json), timeout, done](const Status& connected) {
    constexpr size_t kMaxBytes = 16 << 20;
    if (!connected) return done(connected.error());
    http::ClientRequest request = remote::request_to(target_, "POST", path);
    request.message.headers.emplace_back("Content-Type", "application/json");
    request.message.body = json;
    request.timeout = timeout;
    client_->fetch(std::move(request), kMaxBytes, done);
  });
}

void GatewayLink::when_connected(std::function<void(const Status&)> then) {
  if (client_) {
    renew_token();
    return then({});
  }
  waiting_.push_back(std::move(then));
  if (waiting_.size() > 1) return;
  dialing_ =
      dial_cluster(host_.loop(), host_.ports().clock, context_,
                   [this](auto socket, const http::WebSocketTarget& target) {
                     report(socket ? use(target, *std::move(socket)) : Status(socket.error()));
                   });
}

// Running requests keep their token. After a failure, and for a new certificate, the gateway's
// refusal leads to a new connection.
void GatewayLink::renew_token() {
  if (!context_.plugin) return;
  auto fresh = remote::authenticated_target_of(context_, host_.ports().clock.wall_seconds());
  for (auto& [name, value] : target_.headers) {
    if (fresh && name == "Authorization") value = http::first_header(fresh->headers, name);
  }
}

Status GatewayLink::use(const http::WebSocketTarget& target,
                        std::shared_ptr<http::WebSocket> socket) {
  constexpr std::chrono::hours kMaxSilence{24};  // of a log; the socket detects a dead gateway
  http::DownloadOptions options = remote::download_options_of(target);
  options.max_silence = kMaxSilence;
  auto client = http::Downloader::create(host_.loop(), std::move(options));
  if (!client) return client.error();
  client_ = *std::move(client);
  target_ = target;
  socket_ = std::move(socket);
  reports_refusal_ = true;
  socket_->listen(
      {.message = [](std::string_view, bool) {}, .room = nullptr, .gone = [this] { on_lost(); }});
  return {};
}

void GatewayLink::report(const Status& status) {
  if (!status && status.error().code == Code::kUnauthorized &&
      std::exchange(reports_refusal_, false))
    std::fprintf(stderr, "Warning: %s\n", status.error().message.c_str());
  for (const auto& then : std::exchange(waiting_, {})) then(status);
}

void GatewayLink::on_lost() {
  if (auto socket = std::exchange(socket_, nullptr)) socket->close();
  client_.reset();
  while (!passages_.empty())
    end(passages_.begin()->first, Error(Code::kUnavailable, "the cluster's connection was lost"));
}

// `passage` outlives its download, which makes no call after it is destroyed.
void GatewayLink::send(uint64_t id, Passage* passage) {
  const http::HttpRequest& r = passage->exchange->request();
  http::ClientRequest request = remote::request_to(target_, r.method, r.target);
  request.message.body = r.body;
  for (const char* name : {"accept", "content-type", "last-event-id", "kubectl-session"}) {
    if (std::string value = r.header(name); !value.empty())
      request.message.headers.emplace_back(name, std::move(value));
  }
  http::Downloader::Handlers handlers;
  handlers.begin = [this, passage](int status, const http::Headers& headers) {
    if (status == http_status(Code::kUnauthorized)) {
      passage->refused = true;
      hang_up_ = host_.ports().clock.after({}, [this] { on_lost(); });
      return;
    }
    passage->started = true;
    start_passed_answer(*passage->exchange, status, headers);
  };
  handlers.data = [passage](std::string_view part) {
    if (passage->refused) return;
    passage->exchange->write(http::text_chunk(std::string(part)));
    if (passage->exchange->queued_bytes() >= http::kRoomBytes) passage->download->pause(true);
  };
  handlers.end = [this, id](const Status& status) { end(id, status); };
  passage->download = client_->send(std::move(request), std::move(handlers));
  passage->exchange->on_room([this, id] {
    if (auto found = passages_.find(id); found != passages_.end())
      found->second.download->pause(false);
  });
}

// Removes the passage from the map before it is destroyed: an unfinished exchange then breaks its
// connection off and calls this again.
void GatewayLink::end(uint64_t id, const Status& status) {
  auto ended = passages_.extract(id);
  if (ended.empty()) return;
  http::Exchange& exchange = *ended.mapped().exchange;
  if (ended.mapped().refused) {
    return answer_ui_error(
        exchange,
        Error(Code::kUnavailable, "the credentials of `kubus ui` are invalid, expired or revoked"));
  }
  if (status) return exchange.finish();
  if (!ended.mapped().started)
    answer_ui_error(exchange, Error(Code::kUnavailable, status.error().message));
}

}  // namespace kubus::cli
