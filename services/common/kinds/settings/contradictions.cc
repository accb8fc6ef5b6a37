#include "services/common/kinds/settings/contradictions.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/strings.h"
#include "services/common/net/oidc/config.h"

namespace kubus::settings {
namespace {

namespace json = boost::json;

std::string username_claim_of(const json::object& spec) {
  return spec.contains("oidcUsernameClaim") ? string_in(spec, "oidcUsernameClaim") : "sub";
}

std::string username_prefix_of(const json::object& spec) {
  std::string prefix = string_in(spec, "oidcUsernamePrefix");
  if (prefix == "-") return "";
  bool by_issuer = prefix.empty() && username_claim_of(spec) != "email";
  return by_issuer ? string_in(spec, "oidcIssuerURL") + "#" : prefix;
}

std::string check_oidc_fields(const json::object& spec, NameOfKey name) {
  std::string issuer = name("oidcIssuerURL"), set;
  if (!spec.contains("oidcIssuerURL")) {
    for (const auto& [key, value] : spec) {
      if (key.starts_with("oidc") && (key != "oidcUsernameClaim" || value != "sub"))
        set += (set.empty() ? "" : ", ") + name(key);
    }
    return set.empty() ? "" : issuer + " is needed for " + set;
  }
  if (spec.contains("authenticationConfig"))
    return fmt::format("{} and {} exclude each other; {}", name("authenticationConfig"), issuer,
                       issuer.starts_with("--") ? "set one to off" : "remove one");
  if (!spec.contains("oidcClientID")) return issuer + " needs " + name("oidcClientID");
  if (username_claim_of(spec).empty()) return name("oidcUsernameClaim") + " can't be empty";
  if (std::string why = oidc::check_name_prefix(username_prefix_of(spec)); !why.empty())
    return name("oidcUsernamePrefix") + " " + why;
  std::string why = oidc::check_group_prefix(text_in(spec, "oidcGroupsPrefix"));
  return why.empty() ? "" : name("oidcGroupsPrefix") + " " + why;
}

}  // namespace

json::value authentication_of(const json::object& spec) {
  boost::system::error_code ignored;
  std::string_view url = text_in(spec, "oidcIssuerURL"), groups = text_in(spec, "oidcGroupsClaim");
  if (url.empty()) return json::parse(text_in(spec, "authenticationConfig"), ignored);
  json::object issuer{{"url", url}, {"certificateAuthority", text_in(spec, "oidcCA")}}, mappings;
  make_array(issuer, "audiences").emplace_back(text_in(spec, "oidcClientID"));
  mappings["username"] =
      json::object{{"claim", username_claim_of(spec)}, {"prefix", username_prefix_of(spec)}};
  if (!groups.empty())
    mappings["groups"] =
        json::object{{"claim", groups}, {"prefix", text_in(spec, "oidcGroupsPrefix")}};
  json::array rules;
  for (const json::value& item : array_in(spec, "oidcRequiredClaims")) {
    std::string_view value = item.as_string(), claim = take_until(&value, '=');
    rules.push_back(json::object{{"claim", claim}, {"requiredValue", value}});
  }
  json::object out{{"apiVersion", "apiserver.config.k8s.io/v1"},
                   {"kind", "AuthenticationConfiguration"}};
  make_array(out, "jwt")
      .push_back(json::object{
          {"issuer", issuer}, {"claimValidationRules", rules}, {"claimMappings", mappings}});
  return out;
}

std::string check_single_sign_on(const json::object& spec, NameOfKey name) {
  if (std::string why = check_oidc_fields(spec, name); !why.empty()) return why;
  if (!spec.contains("oidcIssuerURL") && !spec.contains("authenticationConfig")) return "";
  auto providers = oidc::read_providers(authentication_of(spec));
  if (!providers) return "the settings of single sign-on: " + providers.error().message;
  for (const oidc::ProviderConfig& one : *providers) {
    if (std::ranges::count(array_in(spec, "serviceAccountIssuers"), json::value(one.issuer)) > 0)
      return one.issuer + " can't be both a provider and " + name("serviceAccountIssuers");
  }
  return "";
}

std::string check_acme(const json::object& spec, NameOfKey name) {
  constexpr size_t kMaxAuthorityBytes = 64 << 10;  // it becomes an argument
  std::string_view ca = text_in(spec, "acmeCA");
  if (!ca.empty() && (ca.size() > kMaxAuthorityBytes || ca.find("PRIVATE KEY") != ca.npos ||
                      ca.find("BEGIN CERTIFICATE") == ca.npos))
    return name("acmeCA") + " must have only certificates in PEM format, and up to 64 KiB";
  if (text_in(spec, "acmeEmail").empty()) return "";
  if (!flag_in(spec, "acmeAgree"))
    return fmt::format("{} needs {}, by which you agree to the CA's terms of service",
                       name("acmeEmail"), name("acmeAgree"));
  return array_in(spec, "acmeDomains").empty() ? name("acmeEmail") + " needs " + name("acmeDomains")
                                               : "";
}

std::string check_load_balancer_range(std::string_view range, std::string_view used) {
  for (const ip::Range& own : ip::parse_range_list(range).value_or(std::vector<ip::Range>())) {
    if (own.family() == ip::Family::kV6 && used.find(':') == std::string_view::npos)
      return "has IPv6 addresses, which need a dual-stack cluster";
    for (std::string_view text : split_text(used, ',')) {
      auto other = ip::parse_range_list(text);
      if (other && !other->empty() && own.overlaps(other->front()))
        return fmt::format("{} overlaps {}, which this cluster uses for Pods or Services", range,
                           text);
    }
  }
  return "";
}

bool is_in_ranges(std::string_view address, std::string_view ranges) {
  auto parsed = ip::parse_address(address);
  auto all = ip::parse_range_list(ranges);
  return parsed && all &&
         std::ranges::any_of(*all, [&](const ip::Range& one) { return one.contains(*parsed); });
}

}  // namespace kubus::settings
