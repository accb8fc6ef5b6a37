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
constexpr size_t kMaxHeaderNames = 64, kMaxPieces = 64;

constexpr std::pair<std::string_view, Piece::Kind> kVariables[] = {
    {"scheme", Piece::Kind::kScheme},
    {"pass_access_scheme", Piece::Kind::kScheme},
    {"host", Piece::Kind::kHost},
    {"http_host", Piece::Kind::kHostAndPort},
    {"best_http_host", Piece::Kind::kHostAndPort},
    {"request_uri", Piece::Kind::kUri},
    {"escaped_request_uri", Piece::Kind::kEscapedUri},
    {"request_method", Piece::Kind::kMethod},
    {"server_name", Piece::Kind::kHost},
    {"uri", Piece::Kind::kPath},
    {"args", Piece::Kind::kQuery},
    {"query_string", Piece::Kind::kQuery},
    {"remote_addr", Piece::Kind::kClient},
    {"binary_remote_addr", Piece::Kind::kClient},
    {"proxy_add_x_forwarded_for", Piece::Kind::kClient}};

std::optional<uint64_t> number_up_to(std::string_view text, uint64_t max) {
  auto out = parse_integer<uint64_t>(text);
  return out && *out <= max ? out : std::nullopt;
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

bool has_control_characters(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char c) { return c < ' ' || c == '\x7f'; });
}

bool is_redirect(int status) {
  return (status >= 301 && status <= 303) || status == 307 || status == 308;
}

std::vector<std::string_view> items_of(std::string_view text) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    if (auto item = trimmed(take_until(&text, ',')); !item.empty()) out.push_back(item);
  }
  return out;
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

std::optional<Piece> request_variable(const std::string& name) {
  for (const auto& [known, kind] : kVariables) {
    if (known == name) return Piece{kind, ""};
  }
  if (name == "is_args") return Piece{Piece::Kind::kQueryMark, "?"};
  if (name == "server_port") return Piece{Piece::Kind::kHeader, "x-forwarded-port"};
  std::string_view rest = name;
  const std::string_view family = take_until(&rest, '_');
  Piece out{Piece::Kind::kHeader, std::string(rest)};
  if (rest.empty()) return std::nullopt;
  if (family == "cookie") return Piece{Piece::Kind::kCookie, out.text};
  if (family == "arg") return Piece{Piece::Kind::kParameter, out.text};
  if (family != "http") return std::nullopt;
  std::ranges::replace(out.text, '_', '-');
  return out;
}

std::optional<Template> parse_variables(
    std::string_view text, const std::function<std::optional<Piece>(const std::string&)>& find) {
  Template out;
  while (out.size() < kMaxPieces) {
    size_t dollar = std::min(text.find('$'), text.size());
    if (dollar > 0) out.push_back({Piece::Kind::kText, std::string(text.substr(0, dollar))});
    if (dollar == text.size()) return out;
    text.remove_prefix(dollar + 1);
    bool braces = text.starts_with('{');
    if (braces) text.remove_prefix(1);
    size_t length = 0;
    while (consists_of(text.substr(length, 1), "_")) ++length;
    if (length > 0 && std::isdigit(text[0]) != 0) length = 1;
    std::optional<Piece> known = find(to_lower(text.substr(0, length)));
    text.remove_prefix(length);
    if (!known || (braces && !text.starts_with('}'))) return std::nullopt;
    if (braces) text.remove_prefix(1);
    out.push_back(*std::move(known));
  }
  return std::nullopt;
}

std::optional<Template> parse_template(std::string_view text) {
  if (!consists_of(text, "-._~:/?#[]@!$&'()*+,;=%{}")) return std::nullopt;
  return parse_variables(text, [](const std::string& name) {
    auto piece = request_variable(name);
    return piece && piece->kind <= Piece::Kind::kMethod ? piece : std::nullopt;
  });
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

}  // namespace kubus::nginx
