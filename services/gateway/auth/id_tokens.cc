#include "services/gateway/auth/id_tokens.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/schema/registry.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/kinds/settings/values.h"
#include "services/common/net/oidc/claims.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

constexpr size_t kMaxVerifiedBytes = 16 << 20, kBytesOfEntry = 1024, kRefusalsPerMinute = 30;
// The store refuses the name of a new User at once. This only delays the end of streams.
constexpr bus::Duration kUsersTrusted = std::chrono::seconds(1);

std::string owner_of(const oidc::SignedToken& token) {
  return fmt::format("{} from {}", oidc::quoted_claim(text_in(token.claims, "sub")),
                     oidc::quoted_claim(oidc::issuer_of(token.claims)));
}

}  // namespace

void IdTokens::start(reach::Https& https, IdTokenOptions options) {
  options_ = std::move(options);
  if (!options_.error.empty()) ports_.log.error("single sign-on is off: " + options_.error);
  boost::system::error_code ignored;
  json::value saved = json::parse(std::exchange(options_.saved, {}), ignored);
  for (oidc::ProviderConfig& config : std::exchange(options_.providers, {})) {
    const json::value& own = value_in(saved, config.issuer);
    providers_.push_back(
        std::make_unique<Provider>(ports_, https, std::move(config), own, [this] { save(); }));
  }
  if (options_.secret_name.empty()) return;
  secret_.emplace(ports_, client_,
                  kit::InformerOptions{.kind = &schema::builtin_kind("", "secrets"),
                                       .ns = "kube-system",
                                       .field_selector = "metadata.name=" + options_.secret_name});
  secret_->start();
}

std::string IdTokens::client_secret(const Provider& provider) const {
  Object secret = secret_ ? secret_->find("kube-system", options_.secret_name) : Object();
  if (!secret) return "";
  json::value all = codec::to_value(secret.kind(), secret.bytes());
  std::string key = settings::client_secret_key(provider.config().audiences.front());
  auto bytes = codec::from_base64(text_in(object_in(all, "data"), key));
  return bytes ? std::string(trimmed(as_text(*bytes))) : "";
}

bool IdTokens::authenticate(const std::string& bearer, const Done& done) {
  if (auto found = verified_.find(bearer); found != verified_.end()) {
    const Verified& known = *found->second;
    if (known.expires > ports_.clock.wall_seconds() &&
        known.generation == known.provider->generation()) {
      check_users(found->second, done);
      return true;
    }
    forget(bearer);
  }
  auto token = oidc::parse_token(bearer);
  if (!token) {
    if (providers_.empty() || bearer.size() <= oidc::kMaxIdTokenBytes) return false;
    done(refuse("somebody", fmt::format("it has more than {} bytes", oidc::kMaxIdTokenBytes),
                false));
    return true;
  }
  for (const auto& provider : providers_) {
    if (provider->config().issuer != oidc::issuer_of(token->claims)) continue;
    verify(*provider, bearer, *std::move(token), done, true);
    return true;
  }
  // Only tokens of service accounts have this claim.
  if (token->claims.get_object().contains("kubernetes.io")) return false;
  std::string issuer = oidc::quoted_claim(oidc::issuer_of(token->claims));
  done(refuse(owner_of(*token), fmt::format("{} isn't a provider of this cluster", issuer), false));
  return true;
}

void IdTokens::verify(Provider& provider, const std::string& bearer, oidc::SignedToken token,
                      const Done& done, bool may_wait) {
  std::string owner = owner_of(token), algorithm = string_in(token.header, "alg");
  if (std::ranges::count(options_.algorithms, algorithm) == 0) {
    std::string why = fmt::format("its algorithm {} isn't accepted", oidc::quoted_claim(algorithm));
    return done(refuse(owner, why, false));
  }
  if (token.header.get_object().contains("crit"))
    return done(refuse(owner, "its header has crit, which isn't supported", false));
  int64_t now = ports_.clock.wall_seconds();
  bool is_signed = provider.keys().verifies(token);
  auto expires = oidc::check_validity(provider.config(), token.claims, now);
  if (!expires) return done(refuse(owner, expires.error().message, is_signed));
  if (!is_signed) {
    auto again = [this, &provider, bearer, done] {
      verify(provider, bearer, *oidc::parse_token(bearer), done, false);
    };
    if (may_wait && provider.refresh(std::move(again))) return;
    return done(refuse(owner,
                       provider.error().empty()
                           ? "no key of the provider has signed it"
                           : "no known key has signed it, and the provider's keys can't be fetched",
                       false));
  }
  auto person = oidc::person_of(provider.config(), token.claims, now);
  if (!person) return done(refuse(owner, person.error().message, true));
  auto verified = std::make_shared<Verified>(
      Verified{{person->name, person->groups, person->uid, person->extra},
               &provider,
               provider.generation(),
               *expires,
               bearer.size() + person->bytes() + kBytesOfEntry,
               validation::check_dns1123_subdomain(person->name).empty()});
  keep(bearer, verified);
  check_users(std::move(verified), done);
}

void IdTokens::keep(const std::string& bearer, const std::shared_ptr<Verified>& verified) {
  forget(bearer);
  if (verified_bytes_ + verified->bytes > kMaxVerifiedBytes) {
    verified_.clear();
    verified_bytes_ = 0;
  }
  verified_bytes_ += verified->bytes;
  verified_.emplace(bearer, verified);
}

void IdTokens::forget(const std::string& bearer) {
  if (auto entry = verified_.extract(bearer)) verified_bytes_ -= entry.mapped()->bytes;
}

void IdTokens::check_users(std::shared_ptr<Verified> verified, const Done& done) {
  if (!verified->could_be_user) return done(verified->peer);
  bus::Instant asked = ports_.clock.now();
  if (verified->checked && asked - *verified->checked < kUsersTrusted) return done(verified->peer);
  ObjectKey key{&schema::builtin_kind("kubus.io", "users"), "", verified->peer.user};
  client_.get(key, lifetime_.bind([this, verified = std::move(verified), asked,
                                   done](const Result<Object>& user) {
    if (user) {
      std::string name = oidc::quoted_claim(verified->peer.user);
      return done(refuse(
          fmt::format("{} from {}", name, oidc::quoted_claim(verified->provider->config().issuer)),
          fmt::format("the name {} belongs to a User of the cluster", name), true));
    }
    if (user.error().code != Code::kNotFound) return done(user.error());
    verified->checked = asked;
    done(verified->peer);
  }));
}

Error IdTokens::refuse(const std::string& whose, const std::string& why, bool is_signed) {
  RefusalLog& log = is_signed ? of_signed_ : of_others_;
  if (bus::Instant now = ports_.clock.now(); now - log.started >= std::chrono::minutes(1))
    log = {now, {}};
  std::string line =
      fmt::format("refused the {} token of {}: {}", is_signed ? "ID" : "unverified ID", whose, why);
  if (log.lines.size() < kRefusalsPerMinute && log.lines.insert(line).second) {
    ports_.log.warn(line);
    if (log.lines.size() == kRefusalsPerMinute)
      ports_.log.warn("further refusals like this aren't logged for up to a minute");
  }
  return Error(Code::kUnauthorized, "Unauthorized: the ID token is refused: " + why);
}

void IdTokens::save() const {
  json::object all;
  for (const auto& provider : providers_) all[provider->config().issuer] = provider->saved();
  if (options_.save) options_.save(json::serialize(all));
}

}  // namespace kubus::gateway
