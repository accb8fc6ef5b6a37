#include "services/common/kinds/nginx/values.h"

#include <algorithm>
#include <cctype>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/net/url/url.h"

namespace kubus::nginx {
namespace {

constexpr std::string_view kSpace = " \t\r\n";
constexpr size_t kMaxHeaderNames = 64;

constexpr std::pair<std::string_view, Piece::Kind> kVariables[] = {
    {"scheme", Piece::Kind::kScheme},
    {"pass_access_scheme", Piece::Kind::kScheme},
    {"host", Piece::Kind::kHost},
    {"http_host", Piece::Kind::kHostAndPort},
    {"best_http_host", Piece::Kind::kHostAndPort},
    {"request_uri", Piece::Kind::kUri},
    {"escaped_request_uri", Piece::Kind::kEscapedUri},
    {"request_method", Piece::Kind::kMethod}};

// Beginnings of directives.
constexpr std::string_view kHarmless[] = {
    "add_header", "charset", "chunked_", "client_", "expires", "grpc_read_", "grpc_send_", "gzip",
    "keepalive_", "large_client_", "more_set_headers", "more_clear_headers", "proxy_buffer",
    "proxy_cache", "proxy_connect_", "proxy_hide_header", "proxy_http_version", "proxy_read_",
    "proxy_send_",
    // Other headers can tell the backend who the user is.
    "proxy_set_header Connection ", "proxy_set_header Host ", "proxy_set_header Upgrade ",
    "proxy_set_header X-Forwarded-For ", "proxy_set_header X-Forwarded-Host ",
    "proxy_set_header X-Forwarded-Port ", "proxy_set_header X-Forwarded-Proto ",
    "proxy_set_header X-Real-IP ", "server_tokens"};

// Returns the parts between commas, except for empty ones.
std::vector<std::string_view> items_of(std::string_view text) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    if (auto item = trimmed(take_until(&text, ',')); !item.empty()) out.push_back(item);
  }
  return out;
}

std::optional<uint64_t> number_up_to(std::string_view text, uint64_t max) {
  auto out = parse_integer<uint64_t>(text);
  return out && *out <= max ? out : std::nullopt;
}

// Returns the position of the semicolon that ends the first directive, or the size of the text.
// npos: it has a block, a comment or an open quote.
size_t end_of_directive(std::string_view text) {
  char quote = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    char c = text[i];
    if (c == '\\') {
      ++i;
    } else if (quote != 0) {
      if (c == quote) quote = 0;
    } else if (i > 0 && (c == '"' || c == '\'') && kSpace.find(text[i - 1]) != kSpace.npos) {
      quote = c;
    } else if (c == ';' || c == '{' || c == '#') {
      return c == ';' ? i : text.npos;
    }
  }
  return quote == 0 ? text.size() : text.npos;
}

}  // namespace

std::string_view trimmed(std::string_view text) {
  return kubus::trimmed(text, kSpace);
}

bool consists_of(std::string_view text, std::string_view others) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return (c > 0 && std::isalnum(c) != 0) || others.find(c) != others.npos;
  });
}

std::optional<uint64_t> parse_size(std::string_view text) {
  constexpr std::string_view kUnits = "kKmMgG";
  size_t unit = text.empty() ? kUnits.npos : kUnits.find(text.back());
  size_t shift = unit == kUnits.npos ? 0 : (unit / 2 + 1) * 10;
  if (shift > 0) text.remove_suffix(1);
  auto number = number_up_to(text, uint64_t{INT64_MAX} >> shift);
  return number ? std::optional(*number << shift) : std::nullopt;
}

std::optional<uint64_t> parse_seconds(std::string_view text) {
  if (text.ends_with('s')) text.remove_suffix(1);
  auto number = number_up_to(text, INT32_MAX / 1000);
  return number == 0u ? std::nullopt : number;
}

std::optional<std::vector<std::string>> parse_networks(std::string_view text) {
  std::vector<std::string> out;
  for (std::string_view item : items_of(text)) {
    if (!consists_of(item, ".:/")) return std::nullopt;
    auto address = ip::parse_address(item);
    auto range = address ? ip::Range{*address, *address} : ip::parse_range(item);
    if (!range) return std::nullopt;
    out.push_back(ip::cidr_of(*range));
  }
  if (out.empty()) return std::nullopt;
  return out;
}

std::optional<std::vector<std::string>> parse_header_names(std::string_view text) {
  std::vector<std::string> out;
  for (std::string_view item : items_of(text)) {
    if (!consists_of(item, "-_") || out.size() == kMaxHeaderNames) return std::nullopt;
    out.push_back(to_lower(item));
  }
  return out;
}

std::optional<Template> parse_template(std::string_view text) {
  if (!consists_of(text, "-._~:/?#[]@!$&'()*+,;=%{}")) return std::nullopt;
  Template out;
  while (true) {
    size_t dollar = std::min(text.find('$'), text.size());
    if (dollar > 0) out.push_back({Piece::Kind::kText, std::string(text.substr(0, dollar))});
    if (dollar == text.size()) return out;
    text.remove_prefix(dollar + 1);
    bool braces = text.starts_with('{');
    if (braces) text.remove_prefix(1);
    std::string_view name = text.substr(0, text.find_first_not_of("abcdefghijklmnopqrstuvwxyz_"));
    text.remove_prefix(name.size());
    const auto* known =
        std::ranges::find_if(kVariables, [&](const auto& v) { return v.first == name; });
    if (known == std::end(kVariables) || (braces && !text.starts_with('}'))) return std::nullopt;
    if (braces) text.remove_prefix(1);
    out.push_back({known->second, ""});
  }
}

std::optional<ExternalAuth> parse_auth_url(std::string_view text) {
  size_t separator = text.find("://");
  if (separator == text.npos) return std::nullopt;
  std::string_view scheme = text.substr(0, separator);
  if (scheme != "http" && scheme != "https" && scheme != "$scheme") return std::nullopt;
  text.remove_prefix(separator + 3);
  std::string_view server = text.substr(0, text.find_first_of("/?"));
  text.remove_prefix(server.size());
  auto path = parse_template((text.starts_with('/') ? "" : "/") + std::string(text));
  auto url = targets::parse_url((scheme == "http" ? "http://" : "https://") + std::string(server));
  if (!path || !url || server.starts_with('[') || std::stoi(url->port) == 0) return std::nullopt;
  ExternalAuth out{.tls = url->tls, .path = *std::move(path)};
  if (server != url->host) out.port = static_cast<uint16_t>(std::stoi(url->port));
  server = url->host;
  if (server == "$host" || server == "$http_host" || server == "$best_http_host") return out;
  if (server.ends_with('.')) server.remove_suffix(1);
  out.host = to_lower(server);
  if (!validation::check_dns1123_subdomain(out.host).empty()) return std::nullopt;
  return out;
}

bool is_harmless_snippet(std::string_view text) {
  while (!(text = trimmed(text)).empty()) {
    bool comment = text.starts_with('#');
    size_t end = comment ? std::min(text.find('\n'), text.size()) : end_of_directive(text);
    auto begins = [&](std::string_view name) { return text.starts_with(name); };
    if (!comment && (end == text.npos || std::ranges::none_of(kHarmless, begins))) return false;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return true;
}

}  // namespace kubus::nginx
