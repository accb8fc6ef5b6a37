#include "services/bridge/sinks/endpoint.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::bridge {
namespace {

Error unusable(const targets::Target& target, std::string_view why) {
  return {Code::kInvalid, fmt::format("the Secret {} {}", target.secret_name, why)};
}

Result<targets::Address> address_for(const targets::Target& target, const SecretData& secret) {
  if (target.address) return *target.address;
  std::string text = secret_value(secret, "url");
  if (text.empty() && target.type == targets::Type::kPagerDuty)
    text = "https://events.pagerduty.com";
  if (text.empty()) return unusable(target, "has no key url");
  auto address = targets::parse_address(target.type, text);
  if (!address) return unusable(target, "has a url that " + address.error().message);
  return address;
}

// Checks the lines "NAME: VALUE" as if they were in spec.target.headers.
Status add_headers(const targets::Target& target, std::string_view lines, http::Headers* out) {
  boost::json::object headers;
  while (!lines.empty()) {
    std::string_view value = take_until(&lines, '\n');
    const std::string_view name = take_until(&value, ':');
    headers[name] = trimmed(value);
  }
  const auto checked =
      targets::parse({{"type", "Webhook"}, {"secretName", "s"}, {"headers", headers}});
  if (!checked)
    return unusable(target,
                    "has http-headers that aren't lines of NAME: VALUE, or that Kubus sets");
  out->insert(out->end(), checked->headers.begin(), checked->headers.end());
  return {};
}

}  // namespace

// Files from which Secrets are created usually end with a newline.
std::string secret_value(const SecretData& secret, const std::string& key) {
  auto at = secret.find(key);
  if (at == secret.end()) return "";
  return at->second.substr(0, at->second.find_last_not_of(" \t\r\n") + 1);
}

Result<Endpoint> endpoint_for(const targets::Target& target, const SecretData& secret) {
  auto address = address_for(target, secret);
  if (!address) return address.error();
  Endpoint out{*address, target.headers};
  const std::string headers = secret_value(secret, "http-headers");
  if (Status added = add_headers(target, headers, &out.headers); !added) return added.error();
  std::string token = secret_value(secret, "token"), user = secret_value(secret, "username");
  if (!std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; }))
    return unusable(target, "has a token with spaces or control characters");
  if (target.type == targets::Type::kPagerDuty) {
    if (token.empty()) return unusable(target, "has no key token, for the routing key");
    out.address.to = {token};
  } else if (!token.empty()) {
    out.headers.emplace_back("Authorization", fmt::format("Bearer {}", token));
  } else if (!user.empty()) {
    std::string both = fmt::format("{}:{}", user, secret_value(secret, "password"));
    out.headers.emplace_back("Authorization",
                             fmt::format("Basic {}", codec::base64(as_bytes(both))));
  }
  out.confidential = !target.address || !headers.empty() || !token.empty() || !user.empty();
  if (!secret.contains("signing-key")) return out;
  std::string text = secret_value(secret, "signing-key");
  constexpr std::string_view kPrefix = "whsec_";
  auto key = codec::from_base64(text.substr(text.starts_with(kPrefix) ? kPrefix.size() : 0));
  if (!key || key->empty())
    return unusable(target,
                    "has a signing-key that isn't base64; `openssl rand -base64 32` prints one");
  out.signing_key = as_text(*key);
  return out;
}

}  // namespace kubus::bridge
