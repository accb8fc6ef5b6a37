#include "services/gateway/auth/provider_routes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/token/token.h"
#include "services/gateway/api/answers.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

// The issuers of other clusters and of CI systems have no login.
bool offers_login(const Provider& provider) {
  const json::value& discovery = provider.discovery();
  return discovery.is_null() || !text_in(discovery, "token_endpoint").empty();
}

std::string problem_of_provider(const Provider& provider,
                                const std::vector<std::string>& accepted) {
  if (!provider.error().empty()) return provider.error();
  if (std::ranges::any_of(accepted, [&](const auto& one) { return provider.keys().supports(one); }))
    return "";
  return fmt::format("it has no usable key for {}", fmt::join(accepted, ", "));
}

std::string state_of_providers(const IdTokens& tokens) {
  json::array providers;
  for (const auto& provider : tokens.providers()) {
    providers.push_back(
        json::object{{"issuer", provider->config().issuer},
                     {"keys", provider->keys().size()},
                     {"error", problem_of_provider(*provider, tokens.options().algorithms)}});
  }
  return json::serialize(json::object{{"providers", providers}, {"error", tokens.options().error}});
}

// As in Kubernetes, an ID token is valid for the API's audience alone.
json::object review_status(const json::array& audiences, Result<Peer> peer) {
  if (peer && !audiences.empty() &&
      std::count(audiences.begin(), audiences.end(), json::value(token::kIssuer)) == 0)
    peer = Error(Code::kUnauthorized, "the token is for other audiences");
  if (!peer) return {{"authenticated", false}, {"error", peer.error().message}};
  peer->groups.emplace_back("system:authenticated");
  json::object user{{"username", peer->user},
                    {"uid", peer->uid},
                    {"groups", json::value_from(peer->groups)},
                    {"extra", json::value_from(peer->extra)}};
  return {{"authenticated", true}, {"user", user}, {"audiences", json::array{token::kIssuer}}};
}

}  // namespace

std::vector<std::string> login_scopes(const Provider& provider, const IdTokens& tokens) {
  if (!tokens.options().scopes.empty()) return tokens.options().scopes;
  const json::array& offered = array_in(provider.discovery(), "scopes_supported");
  if (offered.empty()) return {"openid", "email", "profile"};
  const oidc::Mapping& groups = provider.config().groups;
  std::vector<std::string> out{"openid"};
  for (std::string_view scope : {"email", "profile", "groups", "offline_access"}) {
    if (scope == "groups" && groups.claim.empty() && !groups.program) continue;
    if (std::count(offered.begin(), offered.end(), json::value(scope)) > 0) out.emplace_back(scope);
  }
  return out;
}

bool answer_login_discovery(Exchange& exchange, const IdTokens& tokens) {
  const HttpRequest& r = exchange.request();
  if (r.path != "/.well-known/kubus-login" || r.method != "GET") return false;
  json::array providers;
  for (const auto& provider : tokens.providers()) {
    if (!offers_login(*provider)) continue;
    const oidc::ProviderConfig& config = provider->config();
    json::object one{{"issuer", config.issuer},
                     {"clientID", config.audiences.front()},
                     {"scopes", json::value_from(login_scopes(*provider, tokens))}};
    if (!config.ca.empty()) one["certificateAuthority"] = config.ca;
    // The CLI needs it before the person has any credential.
    if (std::string secret = tokens.client_secret(*provider); !secret.empty())
      one["clientSecret"] = secret;
    providers.push_back(std::move(one));
  }
  answer_json(exchange, 200, json::serialize(json::object{{"providers", providers}}));
  return true;
}

void answer_providers(std::shared_ptr<Exchange> exchange, const IdTokens& tokens) {
  auto left = std::make_shared<size_t>(tokens.providers().size() + 1);
  auto count_down = [left, exchange = std::move(exchange), &tokens] {
    if (--*left == 0) answer_json(*exchange, 200, state_of_providers(tokens));
  };
  for (const auto& provider : tokens.providers()) {
    if (!provider->refresh(count_down)) count_down();
  }
  count_down();
}

void complete_review(IdTokens& tokens, const Object& review,
                     std::function<void(const Object&)> done) {
  json::value value = codec::to_value(review.kind(), review.bytes());
  if (flag_in(value_in(value, "status"), "authenticated")) return done(review);
  std::string bearer = string_in(value_in(value, "spec"), "token");
  tokens.forget(bearer);
  bool is_id_token = tokens.authenticate(bearer, [review, value, done](Result<Peer> peer) {
    json::value answer = value;
    answer.as_object()["status"] =
        review_status(array_in(value_in(value, "spec"), "audiences"), std::move(peer));
    auto bytes = codec::from_value(review.kind(), answer, nullptr);
    done(bytes ? Object::trusted(review.kind(), Payload(*std::move(bytes))) : review);
  });
  if (!is_id_token) done(review);
}

}  // namespace kubus::gateway
