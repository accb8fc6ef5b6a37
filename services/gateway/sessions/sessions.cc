#include "services/gateway/sessions/sessions.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "schemas/lib/base/json_fields.h"
#include "services/common/net/url/url.h"
#include "services/dashboard/serve/sites.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/auth/id_tokens.h"
#include "services/gateway/auth/provider_routes.h"
#include "services/gateway/http/forwarding.h"
#include "services/gateway/sessions/cookies.h"

namespace kubus::gateway {
namespace {

constexpr std::string_view kSessionCookie = "session", kAttemptCookie = "login";

// An exchange with another request.
class RewrittenExchange final : public ForwardingExchange {
 public:
  RewrittenExchange(std::shared_ptr<Exchange> inner, HttpRequest request)
      : ForwardingExchange(std::move(inner)), request_(std::move(request)) {}

  const HttpRequest& request() const override { return request_; }
  void set_peer(Peer peer) override {
    request_.peer = peer;
    ForwardingExchange::set_peer(std::move(peer));
  }

 private:
  HttpRequest request_;
};

void answer_session(Exchange& exchange, const boost::json::object& body, Headers headers) {
  constexpr int kOk = 200;
  headers.emplace_back("Cache-Control", "no-store");
  exchange.respond(kOk, "application/json", boost::json::serialize(body), std::move(headers));
}

void refuse_session(Exchange& exchange, const char* why) {
  answer_error(exchange, Error(Code::kUnauthorized, why));
}

// A page of another site can't set the key's header either, because nothing here permits that by
// CORS.
Status check_session_request(const HttpRequest& request) {
  if (dashboard::is_from_other_site(request))
    return Error(Code::kForbidden, "another site may not use the dashboard's session");
  if (has_session_key(request)) return {};
  return Error(Code::kBadRequest, "the header Kubus-Session must have 64 hexadecimal digits");
}

}  // namespace

void Sessions::handle(std::shared_ptr<Exchange> exchange) {
  constexpr size_t kMaxBodyBytes = 64 << 10;
  const HttpRequest& r = exchange->request();
  if (r.method != "POST" || !r.path.starts_with("/ui/session/"))
    return pass_on(std::move(exchange));
  if (Status s = check_session_request(r); !s) return answer_error(*exchange, s.error());
  if (r.body.size() > kMaxBodyBytes)
    return answer_error(*exchange, Error(Code::kTooLarge, "the body is larger than 64 KiB"));
  boost::system::error_code ignored;
  boost::json::value body = boost::json::parse(r.body, ignored);
  if (r.path == "/ui/session/start") return start(exchange, body);
  if (r.path == "/ui/session/finish") return finish(exchange, body);
  if (r.path == "/ui/session/refresh") return refresh(exchange);
  if (r.path == "/ui/session/end") return end(exchange);
  if (r.path != "/ui/session/token") return pass_on(std::move(exchange));
  if (!login::is_token(text_in(body, "token"))) {
    return answer_error(
        *exchange, Error(Code::kBadRequest, "token must be one word of up to 32 KiB, in ASCII"));
  }
  keep(*exchange, {{"token", text_in(body, "token")}});
}

void Sessions::pass_on(Shared exchange) {
  const HttpRequest& r = exchange->request();
  bool has_key = r.headers.contains(kSessionKeyHeader);
  if (!has_key && !has_session_cookies(r)) return next_(std::move(exchange));
  HttpRequest rewritten = r;
  remove_session(&rewritten);
  if (has_key) {
    if (Status s = check_session_request(r); !s) return answer_error(*exchange, s.error());
    boost::json::object session = SealedCookie(r, kSessionCookie).read();
    std::string_view token = text_in(session, "token");
    if (!login::is_token(token))
      return refuse_session(*exchange, "Unauthorized: this browser isn't logged in");
    // The page then refreshes the token, so the audit needs no entry.
    if (number_in(session, "expires", INT64_MAX) <= clock_.wall_seconds())
      return refuse_session(*exchange, "Unauthorized: the session's token has expired");
    rewritten.peer = {};  // with cookies, a browser also sends its client certificate
    rewritten.headers.erase("authorization");
    rewritten.headers.emplace("authorization", fmt::format("Bearer {}", token));
  }
  next_(std::make_shared<RewrittenExchange>(std::move(exchange), std::move(rewritten)));
}

// The page names its origin, since a proxy may have replaced Host. The provider accepts only the
// addresses that are registered there.
void Sessions::start(const Shared& exchange, const boost::json::value& body) {
  constexpr size_t kMaxOriginBytes = 300;
  constexpr int64_t kAttemptSeconds = 600;
  std::string origin = string_in(body, "origin");
  auto url = targets::parse_url(origin);
  if (!url || !url->tls || targets::origin_of(*url) != origin || origin.size() > kMaxOriginBytes)
    return answer_error(*exchange, Error(Code::kBadRequest, "origin must be https://HOST[:PORT]"));
  auto known = providers_(string_in(body, "issuer"));
  if (!known) return answer_error(*exchange, known.error());
  login::Attempt attempt = login::new_attempt(origin + "/ui/callback");
  boost::json::object kept{{"issuer", known->provider.issuer},
                           {"state", attempt.state},
                           {"nonce", attempt.nonce},
                           {"verifier", attempt.verifier},
                           {"redirect", attempt.redirect_uri}};
  Headers headers;
  SealedCookie cookie(exchange->request(), kAttemptCookie);
  if (Status s = cookie.write(kept, kAttemptSeconds, random_, &headers); !s)
    return answer_error(*exchange, s.error());
  answer_session(*exchange,
                 {{"url", login::authorization_url(known->provider, known->endpoints, attempt)}},
                 std::move(headers));
}

void Sessions::finish(const Shared& exchange, const boost::json::value& body) {
  boost::json::object kept = SealedCookie(exchange->request(), kAttemptCookie).read();
  login::Attempt attempt{string_in(kept, "state"), string_in(kept, "nonce"),
                         string_in(kept, "verifier"), string_in(kept, "redirect")};
  login::Redirect redirect{string_in(body, "state"), string_in(body, "code"),
                           string_in(body, "iss"), string_in(body, "error"),
                           string_in(body, "error_description")};
  if (!login::belongs_to(redirect, attempt))
    return refuse_session(*exchange, "this login has expired, or a later one has replaced it");
  auto known = providers_(string_in(kept, "issuer"));
  if (!known) return answer_error(*exchange, known.error());
  auto call = login::code_call(known->provider, known->endpoints, attempt, redirect);
  if (!call) return answer_error(*exchange, call.error());
  obtain_tokens(exchange, known->provider, *call, attempt.nonce, "");
}

void Sessions::refresh(const Shared& exchange) {
  boost::json::object session = SealedCookie(exchange->request(), kSessionCookie).read();
  std::string token = string_in(session, "refresh");
  if (token.empty()) return refuse_session(*exchange, "the login can't be renewed");
  auto known = providers_(string_in(session, "issuer"));
  if (!known) return answer_error(*exchange, known.error());
  obtain_tokens(exchange, known->provider,
                login::refresh_call(known->provider, known->endpoints, token), "", token);
}

// Answers first: the logout must not depend on the provider. Later answers have no effect.
void Sessions::end(const Shared& exchange) {
  SealedCookie cookie(exchange->request(), kSessionCookie);
  boost::json::object session = cookie.read();
  Headers headers;
  cookie.remove(&headers);
  answer_session(*exchange, {}, std::move(headers));
  std::string token = string_in(session, "refresh");
  auto known = providers_(string_in(session, "issuer"));
  if (token.empty() || !known || known->endpoints.revocation.empty()) return;
  send(exchange, known->provider, login::revocation_call(known->provider, known->endpoints, token),
       [](const http::ClientAnswer&) {});
}

// `refresh_token` stays if the provider sends no new one.
void Sessions::obtain_tokens(const Shared& exchange, const login::Provider& provider,
                             const login::Call& call, const std::string& nonce,
                             const std::string& refresh_token) {
  send(exchange, provider, call, [=, this](const http::ClientAnswer& answer) {
    auto tokens = login::read_tokens(provider, answer, nonce, clock_.wall_seconds());
    if (!tokens) return answer_error(*exchange, tokens.error());
    keep(*exchange, {{"token", tokens->id},
                     {"expires", tokens->expires},
                     {"issuer", provider.issuer},
                     {"refresh", tokens->refresh.empty() ? refresh_token : tokens->refresh}});
  });
}

void Sessions::keep(Exchange& exchange, const boost::json::object& session) {
  constexpr int64_t kSessionSeconds = int64_t{30} * 24 * 3600;
  Headers headers;
  SealedCookie cookie(exchange.request(), kSessionCookie);
  if (Status s = cookie.write(session, kSessionSeconds, random_, &headers); !s)
    return answer_error(exchange, s.error());
  if (SealedCookie attempt(exchange.request(), kAttemptCookie); !attempt.read().empty())
    attempt.remove(&headers);
  answer_session(exchange, {}, std::move(headers));
}

// Anybody can cause these requests, so their number is limited.
void Sessions::send(const Shared& exchange, const login::Provider& provider,
                    const login::Call& call,
                    const std::function<void(const http::ClientAnswer&)>& then) {
  constexpr size_t kMaxCalls = 256;
  constexpr int kMaxOfAddress = 32;
  const std::string& address = exchange->request().address;
  auto same = [&](const auto& entry) { return entry.second.address == address; };
  if (running_.size() >= kMaxCalls || std::ranges::count_if(running_, same) >= kMaxOfAddress)
    return answer_error(*exchange, Error(Code::kTooManyRequests, "too many logins are running"));
  auto request = login::request_of(call);
  if (!request) return answer_error(*exchange, request.error());
  reach::Server server{.to = {.host = request->host, .port = std::stoi(request->port)},
                       .ca_pem = provider.authority_pem};
  uint64_t id = ++last_call_;
  auto done = [this, id, exchange, then, issuer = provider.issuer](Result<reach::Answer> answer) {
    auto ended = running_.extract(id);
    if (answer) return then(*answer);
    answer_error(*exchange, Error(Code::kUnavailable, fmt::format("the cluster can't reach {}: {}",
                                                                  issuer, answer.error().message)));
  };
  reach::Request sent{.message = request->message, .max_answer_bytes = login::kMaxAnswerBytes};
  running_[id] = {address, https_.send(server, std::move(sent), done)};
}

Sessions::Providers providers_for_sessions(const IdTokens& tokens) {
  return [&tokens](const std::string& issuer) -> Result<Sessions::Known> {
    for (const auto& one : tokens.providers()) {
      if (one->config().issuer != issuer) continue;
      if (one->discovery().is_null())
        return Error(Code::kUnavailable, fmt::format("the cluster hasn't reached {} yet", issuer));
      login::Provider provider{issuer, one->config().audiences.front(), login_scopes(*one, tokens),
                               one->config().ca, tokens.client_secret(*one)};
      auto endpoints = login::read_endpoints(provider, one->discovery());
      if (!endpoints) return endpoints.error();
      return Sessions::Known{std::move(provider), *std::move(endpoints)};
    }
    return Error(Code::kUnauthorized, "the cluster doesn't use this provider");
  };
}

}  // namespace kubus::gateway
