#include "services/common/net/url/url.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/url/parse.hpp>
#include <cctype>
#include <charconv>

#include "schemas/lib/base/strings.h"

namespace kubus::targets {
namespace {

// Boost.URL refuses much that Go accepts: "|" and "{}" in paths, IPv6 zones, "[10.0.0.1]". So it
// gets the text with only the delimiters unescaped, and its decoded parts are the original bytes.
std::string escape_all_but_delimiters(std::string_view text) {
  std::string out;
  bool in_brackets = false;
  for (char c : text) {
    if (c == '[' || c == ']') in_brackets = c == '[';
    auto byte = static_cast<unsigned char>(c);
    bool delimiter = c == '/' || c == '?' || c == '@' || (c == ':' && !in_brackets);
    out += delimiter || std::isalnum(byte) != 0 ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return out;
}

}  // namespace

Result<Url> parse_url(std::string_view text, UrlBytes allowed) {
  auto bad = [&](std::string_view why) {
    return Error(Code::kBadRequest, fmt::format("\"{}\" {}", text, why));
  };
  std::string lower = to_lower(text);
  bool tls = lower.starts_with("https://");
  if (!tls && !lower.starts_with("http://")) return bad("begins with neither http:// nor https://");
  if (allowed == UrlBytes::kVisibleAscii &&
      !std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; }))
    return bad("holds what a URL may not");
  if (text.find('#') != text.npos) return bad("has a fragment, which no server would see");
  std::string escaped = escape_all_but_delimiters(text);
  auto parts = boost::urls::parse_uri(escaped);
  if (!parts) return bad("names no host and port");
  if (parts->has_userinfo())
    return bad("names a user; put credentials into a header, a tokenFile or a Secret");
  Url url{tls, parts->host(), tls ? "443" : "80", parts->path()};
  if (url.host.starts_with('[') && url.host.ends_with(']'))
    url.host = url.host.substr(1, url.host.size() - 2);
  if (parts->has_port()) url.port = std::string(parts->port());
  uint16_t port = 0;
  if (url.host.empty() || url.host.find_first_of("[]") != std::string::npos ||
      std::from_chars(url.port.data(), url.port.data() + url.port.size(), port).ec != std::errc())
    return bad("names no host and port");
  if (url.target.empty()) url.target.push_back('/');
  // Boost 1.81 takes the "x" of "host:80x" for a path.
  if (!url.target.starts_with('/')) return bad("names no host and port");
  if (parts->has_query()) url.target.append("?").append(parts->query());
  return url;
}

std::string authority_of(const Url& url) {
  std::string host = url.host.find(':') == url.host.npos ? url.host : fmt::format("[{}]", url.host);
  return url.port == (url.tls ? "443" : "80") ? host : fmt::format("{}:{}", host, url.port);
}

std::string origin_of(const Url& url) {
  return fmt::format("{}://{}", url.tls ? "https" : "http", authority_of(url));
}

}  // namespace kubus::targets
