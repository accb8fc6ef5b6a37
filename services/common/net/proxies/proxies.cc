#include "services/common/net/proxies/proxies.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/net/url/url.h"

namespace kubus::http {
namespace {

std::string proxy_variable(const char* name) {
  const char* value = std::getenv(name);
  if (value == nullptr || *value == '\0') value = std::getenv(to_lower(name).c_str());
  return value == nullptr ? "" : value;
}

bool is_exception(std::string entry, const Destination& to) {
  std::erase(entry, ' ');
  if (entry == "*") return true;
  auto address = ip::parse_address(to.address);
  if (auto range = ip::parse_range(entry)) return address && range->contains(*address);
  if (auto own = ip::parse_address(entry)) return own == address;
  if (entry.ends_with(":" + to.port)) entry.resize(entry.size() - to.port.size() - 1);
  if (entry.starts_with('[') && entry.ends_with(']')) entry = entry.substr(1, entry.size() - 2);
  if (auto own = ip::parse_address(entry)) return own == address;
  entry.erase(0, entry.find_first_not_of("*."));
  if (entry.empty() || ip::parse_address(to.host)) return false;
  return to_lower("." + to.host).ends_with("." + to_lower(entry));
}

std::optional<Proxy> parse_proxy(std::string_view text) {
  constexpr std::string_view kScheme = "http://";
  if (text.starts_with(kScheme)) text.remove_prefix(kScheme.size());
  if (text.find("://") != text.npos) return std::nullopt;
  Proxy out;
  if (size_t at = text.rfind('@'); at != text.npos) {
    auto login = percent_decoded(text.substr(0, at));
    if (!login) return std::nullopt;
    if (login->find(':') == login->npos) *login += ':';
    out.authorization = "Basic " + codec::base64(as_bytes(*login));
    text.remove_prefix(at + 1);
  }
  auto url = targets::parse_url(fmt::format("{}{}", kScheme, text));
  if (!url || url->target != "/") return std::nullopt;
  out.host = url->host;
  out.port = url->port;
  return out;
}

}  // namespace

Proxies Proxies::from_environment() {
  return {proxy_variable("HTTPS_PROXY"), proxy_variable("HTTP_PROXY"), proxy_variable("NO_PROXY")};
}

Result<std::optional<Proxy>> Proxies::choose(const Destination& to) const {
  const std::string& text = to.tls ? for_https : for_http;
  auto exempts = [&](const std::string& entry) { return is_exception(entry, to); };
  if (text.empty() || std::ranges::any_of(split(exceptions, ','), exempts))
    return std::optional<Proxy>();
  if (auto proxy = parse_proxy(text)) return proxy;
  return Error(Code::kInvalid, fmt::format("{} must have the form http://[USER:PASSWORD@]HOST:PORT",
                                           to.tls ? "HTTPS_PROXY" : "HTTP_PROXY"));
}

}  // namespace kubus::http
