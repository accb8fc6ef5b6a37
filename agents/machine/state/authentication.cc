#include "agents/machine/state/authentication.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <fstream>
#include <map>
#include <utility>

#include "agents/machine/state/settings.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/yaml.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/settings/contradictions.h"
#include "services/common/kinds/settings/values.h"
#include "services/common/net/oidc/config.h"
#include "services/common/net/oidc/signatures.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

// The machines of a control plane send these settings to each other twice a second.
constexpr size_t kMaxOptionFileBytes = 128 << 10;

Error bad_option(std::string message) {
  return Error(Code::kBadRequest, std::move(message));
}

Status accept_https_url(const std::string& url) {
  std::string why = oidc::check_https_url(url);
  return why.empty() ? Status() : bad_option(fmt::format("{}, not \"{}\"", why, printable(url)));
}

}  // namespace

Result<std::string> read_option_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(kMaxOptionFileBytes + 1, '\0');
  if (file) file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file && !file.eof()) return errno_error("can't read " + printable(path), Code::kBadRequest);
  text.resize(static_cast<size_t>(file.gcount()));
  if (text.size() <= kMaxOptionFileBytes) return text;
  return bad_option(fmt::format("takes a file of up to {} KiB", kMaxOptionFileBytes >> 10));
}

Status accept_oidc_issuer(ClusterConfig* c) {
  if (c->oidc_issuer_url != "off" && !c->oidc_issuer_url.empty())
    return accept_https_url(c->oidc_issuer_url);
  for (const Setting& s : all_settings()) {
    if (!s.option.starts_with("oidc-")) continue;
    s.field.set(s.field.get({}), c);
    if (c->follows_store) choose_setting(s.key, c);
  }
  return {};
}

// As in Kubernetes, the last value of a claim counts, and blanks around both parts don't.
Status accept_oidc_required_claims(ClusterConfig* c) {
  std::map<std::string, std::string> values;
  for (const std::string& item : std::exchange(c->oidc_required_claims, {})) {
    std::string_view value = item, claim = trimmed(take_until(&value, '='));
    if (claim.empty() || item.find('=') == std::string::npos)
      return bad_option(fmt::format("takes CLAIM=VALUE, not \"{}\"", printable(item)));
    values[std::string(claim)] = trimmed(value);
  }
  for (const auto& [claim, value] : values)
    c->oidc_required_claims.push_back(fmt::format("{}={}", claim, value));
  return {};
}

Status accept_oidc_algorithms(ClusterConfig* c) {
  for (const std::string& item : std::exchange(c->oidc_signing_algs, {})) {
    for (const std::string& name : split(item, ',')) {
      if (std::ranges::count(oidc::signing_algorithms(), name) == 0) {
        return bad_option(fmt::format(
            "takes {}, not \"{}\"", fmt::join(oidc::signing_algorithms(), ", "), printable(name)));
      }
      c->oidc_signing_algs.push_back(name);
    }
  }
  return {};
}

// Keeps the content instead of the file's name: other machines and backups don't have the file.
Status accept_authentication_config(ClusterConfig* c) {
  std::string path = std::exchange(c->authentication_config, "");
  if (path == "off" || path.empty()) return {};
  auto text = read_option_file(path);
  if (!text) return text.error();
  auto wrong = [&](const std::string& why) {
    return bad_option(fmt::format("{}: {}", printable(path), printable(why)));
  };
  auto documents = codec::parse_yaml(*text);
  if (!documents) return wrong(documents.error().message);
  if (documents->size() != 1) return wrong("it must have one AuthenticationConfiguration");
  const codec::Document& document = documents->front();
  if (!document.problems.empty()) return wrong(document.problems.front().message);
  std::string kept = json::serialize(document.value);
  if (kept.size() > kMaxOptionFileBytes)
    return wrong(fmt::format("it has more than {} KiB as JSON", kMaxOptionFileBytes >> 10));
  if (auto read = oidc::read_providers(document.value); !read) return wrong(read.error().message);
  c->authentication_config = std::move(kept);
  return {};
}

Status accept_account_issuers(ClusterConfig* c) {
  for (const std::string& issuer : c->service_account_issuers) {
    if (Status s = accept_https_url(issuer); !s) return s;
  }
  return {};
}

Status accept_jwks_uri(ClusterConfig* c) {
  std::string& url = c->service_account_jwks_uri;
  if (url == "off") url.clear();
  return url.empty() ? Status() : accept_https_url(url);
}

Status accept_client_secret(ClusterConfig* c) {
  if (c->oidc_client_id.empty()) return bad_option("needs --oidc-client-id");
  auto text = read_option_file(c->login_client_secret);
  if (!text) return text.error();
  c->login_client_secret = trimmed(*text);
  // The value becomes public, so a file with a key or a provider's JSON must not pass.
  auto is_visible = [](char one) { return one > ' ' && one <= '~' && one != '"'; };
  if (c->login_client_secret.empty() || !std::ranges::all_of(c->login_client_secret, is_visible))
    return bad_option("takes a file that has only the secret, as one word");
  if (c->login_secret_name.empty()) c->login_secret_name = "kubus-login";
  return {};
}

Status check_authentication(const ClusterConfig& c) {
  std::string why = settings::check_single_sign_on(shared_values(c), [](std::string_view key) {
    return "--" + std::ranges::find(all_settings(), key, &Setting::key)->option;
  });
  return why.empty() ? Status() : bad_option(why);
}

std::string shared_settings(const ClusterConfig& c) {
  json::object out;
  for (const Setting& s : all_settings()) {
    if (s.spreads && s.field.get(c) != s.field.get({})) out[s.key] = s.field.get(c);
  }
  return out.empty() ? "" : json::serialize(out);
}

void date_shared_settings(const ClusterConfig& before, uint64_t now_ms, ClusterConfig* after) {
  if (shared_settings(before) != shared_settings(*after))
    after->authentication_changed = std::max(now_ms, before.authentication_changed + 1);
}

bool adopt_shared_settings(const std::string& theirs, ClusterConfig* config) {
  std::string own = shared_settings(*config);
  if (theirs == own) return false;
  boost::system::error_code ignored;
  json::value given = json::parse(theirs, ignored);
  ClusterConfig other, next = *config;
  if (!given.is_object() || !take_settings(given.get_object(), &other)) return false;
  for (const Setting& s : all_settings()) {
    if (s.spreads) s.field.set(s.field.get(other), &next);
  }
  if (std::pair(next.authentication_changed, shared_settings(next)) <=
      std::pair(config->authentication_changed, own))
    return false;
  *config = std::move(next);
  return true;
}

std::string providers_text(const ClusterConfig& c) {
  if (c.oidc_issuer_url.empty() && c.authentication_config.empty()) return "";
  std::vector<std::string> algorithms =
      c.oidc_issuer_url.empty() ? oidc::signing_algorithms() : c.oidc_signing_algs;
  if (algorithms.empty()) algorithms.emplace_back("RS256");
  json::object out{{"configuration", settings::authentication_of(shared_values(c))},
                   {"algorithms", json::value_from(algorithms)}};
  if (!c.login_scopes.empty()) out["scopes"] = c.login_scopes;
  if (!c.login_secret_name.empty()) out["secretName"] = c.login_secret_name;
  return json::serialize(out);
}

std::string providers_file(const Layout& layout) {
  return layout.pki("providers.json");
}

std::string provider_keys_file(const Layout& layout) {
  return layout.pki("provider-keys.json");
}

std::string pending_secret_file(const Layout& layout) {
  return layout.pki("pending-secret.json");
}

Status write_providers(const ClusterConfig& config, const Layout& layout) {
  if (!config.login_client_secret.empty()) {
    json::object secret;
    make_object(secret, "metadata")["name"] = config.login_secret_name;
    make_object(secret, "stringData")[settings::client_secret_key(config.oidc_client_id)] =
        config.login_client_secret;
    if (Status s = write_file(pending_secret_file(layout), json::serialize(secret), kSecretMode);
        !s)
      return s;
  }
  std::string text = providers_text(config), path = providers_file(layout);
  if (!text.empty()) return text == read_or_empty(path) ? Status() : write_file(path, text);
  std::remove(path.c_str());
  std::remove(provider_keys_file(layout).c_str());
  return {};
}

}  // namespace kubus::machine
