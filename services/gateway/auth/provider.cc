#include "services/gateway/auth/provider.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <utility>

#include "bus/metrics/metrics.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"
#include "services/common/net/oidc/claims.h"
#include "services/common/net/url/redirect.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

constexpr bus::Duration kRefreshKeysEvery = std::chrono::minutes(5),
                        kBetweenFetches = std::chrono::seconds(3),
                        kMaxFetchRetry = std::chrono::seconds(30),
                        kFetchTimeout = std::chrono::seconds(5);
constexpr size_t kMaxWaitingForKeys = 256, kMaxDocumentBytes = 512 << 10, kMaxFetchErrorBytes = 500;

}  // namespace

Provider::Provider(bus::Ports ports, reach::Https& https, oidc::ProviderConfig config,
                   const json::value& saved, std::function<void()> on_change)
    : ports_(ports), https_(https), config_(std::move(config)), on_change_(std::move(on_change)) {
  // After a change of these, the administrator may no longer trust the source of the keys.
  if (text_in(saved, "discoveryURL") == config_.discovery_url &&
      text_in(saved, "ca") == config_.ca) {
    discovery_ = value_in(saved, "discovery");
    key_set_ = value_in(saved, "keys");
    keys_ = oidc::KeySet(key_set_);
  }
  fetch_after({});
}

json::object Provider::saved() const {
  return {{"discoveryURL", config_.discovery_url},
          {"ca", config_.ca},
          {"discovery", discovery_},
          {"keys", key_set_}};
}

Result<Provider::Address> Provider::locate(std::string_view url) const {
  auto parsed = targets::parse_url(url);
  if (!parsed || !parsed->tls)
    return Error(Code::kBadRequest, oidc::quoted_claim(url) + " isn't a URL with https");
  reach::Destination to{.host = parsed->host, .port = parse_integer<int>(parsed->port).value_or(0)};
  return Address{{.to = std::move(to), .ca_pem = config_.ca}, parsed->target};
}

bool Provider::refresh(std::function<void()> done) {
  if (waiting_.size() >= kMaxWaitingForKeys) return false;
  waiting_.push_back(std::move(done));
  if (!fetching_ && finished_ && waiting_.size() == 1)
    fetch_after(std::max(*finished_ + kBetweenFetches - ports_.clock.now(), bus::Duration(0)));
  return true;
}

void Provider::fetch_after(bus::Duration delay) {
  next_ = ports_.clock.after(delay, [this] {
    fetching_ = true;
    get(config_.discovery_url, [this](json::value found) { on_discovery(std::move(found)); });
  });
}

// Calls `done` with an object, or finishes with an error.
void Provider::get(const std::string& url, std::function<void(json::value)> done, int redirects) {
  auto address = locate(url);
  if (!address) return finish(address.error().message);
  reach::Request request{{"GET", address->target, {{"Accept", "application/json"}}},
                         kFetchTimeout,
                         kMaxDocumentBytes,
                         true};
  auto on_answer = [this, url, redirects,
                    done = std::move(done)](const Result<reach::Answer>& answer) {
    if (!answer) return finish(fmt::format("GET {}: {}", url, answer.error().message));
    if (targets::is_redirect(answer->status) && redirects < targets::kMaxRedirects) {
      return get(targets::redirected_url(*targets::parse_url(url), answer->header("location")),
                 done, redirects + 1);
    }
    if (answer->status != 200) return finish(fmt::format("GET {}: status {}", url, answer->status));
    boost::system::error_code code;
    json::value document = json::parse(answer->body, code);
    if (!document.is_object())
      return finish(fmt::format("GET {}: the answer isn't a JSON object", url));
    done(std::move(document));
  };
  call_ = https_.send(address->server, std::move(request), std::move(on_answer));
}

void Provider::on_discovery(json::value discovery) {
  if (std::string_view issuer = text_in(discovery, "issuer"); issuer != config_.issuer) {
    return finish(fmt::format("its discovery document names the issuer {}, which must be equal",
                              oidc::quoted_claim(issuer)));
  }
  std::string url = string_in(discovery, "jwks_uri");
  if (auto address = locate(url); !address)
    return finish("its jwks_uri " + address.error().message);
  get(url,
      [this, found = std::move(discovery)](json::value set) { on_keys(found, std::move(set)); });
}

void Provider::on_keys(const json::value& discovery, json::value set) {
  if (!value_in(set, "keys").is_array()) return finish("its jwks_uri returns no list of keys");
  bool changed = set != key_set_ || discovery != discovery_;
  discovery_ = discovery;
  if (set != key_set_) {
    key_set_ = std::move(set);
    keys_ = oidc::KeySet(key_set_);
    ++generation_;
  }
  if (changed) on_change_();
  finish("");
}

void Provider::finish(const std::string& error) {
  std::string before =
      std::exchange(error_, printable(clipped_to_bytes(error, kMaxFetchErrorBytes)));
  if (error_ != before && !error_.empty())
    ports_.log.warn(fmt::format("can't get the keys of {}: {}", config_.issuer, error_));
  if (error_.empty() && (!before.empty() || !finished_))
    ports_.log.info(fmt::format("got {} keys of {}", keys_.size(), config_.issuer));
  metrics::gauge("kubus_gateway_provider_up", "Whether the last fetch of a provider's keys worked.",
                 {{"issuer", config_.issuer}})
      .Set(error_.empty() ? 1 : 0);
  fetching_ = false;
  finished_ = ports_.clock.now();
  retry_ =
      error_.empty() ? bus::Duration(0) : std::clamp(2 * retry_, kBetweenFetches, kMaxFetchRetry);
  fetch_after(error_.empty() ? kRefreshKeysEvery : retry_);
  for (const auto& done : std::exchange(waiting_, {})) done();
}

}  // namespace kubus::gateway
