// url() and the parts of a URL, by the rules of Go's net/url.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

struct Url : Opaque {
  std::string_view type_name() const override { return "kubernetes.URL"; }
  bool equals(const Opaque& other) const override {
    return text == static_cast<const Url&>(other).text;
  }
  size_t bytes() const override { return 4 * text.size(); }

  std::string text, scheme, host, path, query;
};

bool is_unreserved_or(char c, std::string_view others) {
  return is_word_character(c) || c == '-' || c == '.' || c == '~' || others.find(c) != others.npos;
}

std::optional<std::string> percent_decoded(std::string_view text, bool query = false) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out += query && text[i] == '+' ? ' ' : text[i];
      continue;
    }
    auto byte =
        i + 2 < text.size() ? parse_integer<uint8_t>(text.substr(i + 1, 2), 16) : std::nullopt;
    if (!byte) return std::nullopt;
    out += static_cast<char>(*byte);
    i += 2;
  }
  return out;
}

// Splits "host:80" and "[::1]:80". The port is not checked.
std::pair<std::string_view, std::string_view> host_and_port(std::string_view host) {
  size_t colon = host.rfind(':');
  if (colon == host.npos || (host.starts_with('[') && host.ends_with(']'))) return {host, ""};
  return {host.substr(0, colon), host.substr(colon + 1)};
}

// These functions return an error message, or null.
const char* parse_authority(std::string_view text, Url* out) {
  if (size_t at = text.rfind('@'); at != text.npos) {
    std::string_view user = text.substr(0, at);
    if (!std::ranges::all_of(user, [](char c) { return is_unreserved_or(c, ":!$&'()*+,;=%@"); }) ||
        !percent_decoded(user))
      return "net/url: invalid userinfo";
    text.remove_prefix(at + 1);
  }
  auto [name, port] = host_and_port(text);
  if (name.starts_with('[') && !name.ends_with(']')) return "missing ']' in host";
  if (!std::ranges::all_of(port, is_digit)) return "invalid port after host";
  if (!std::ranges::all_of(text, [](char c) {
        return (c & 0x80) != 0 || is_unreserved_or(c, "!$&'()*+,;=:[]<>\"%");
      }))
    return "invalid character in host name";
  auto host = percent_decoded(text);
  if (!host || !valid_utf8(*host)) return "invalid URL escape";
  out->host = std::move(*host);
  return nullptr;
}

// In a request's URL, "//a/b" is a path; otherwise it has a host.
const char* parse_url(std::string_view text, bool of_request, Url* out) {
  if (text.empty()) return "empty url";
  if (std::ranges::any_of(text, [](char c) { return (c >= 0 && c < ' ') || c == 0x7F; }))
    return "net/url: invalid control character in URL";
  if (text.starts_with(':')) return "missing protocol scheme";
  auto end = std::ranges::find_if_not(
      text, [](char c) { return is_letter(c) || is_digit(c) || c == '+' || c == '-' || c == '.'; });
  if (is_letter(text[0]) && end != text.end() && *end == ':') {
    for (char c : std::string_view(text.begin(), end))
      out->scheme += is_letter(c) ? static_cast<char>(c | 0x20) : c;
    text.remove_prefix(out->scheme.size() + 1);
  }
  auto parts = split_text(text, '?', 2);
  if (parts.size() == 2) out->query = parts[1];
  text = parts[0];
  if (!text.starts_with('/'))
    return out->scheme.empty() && text != "*" ? "invalid URI for request" : nullptr;
  bool may_have_host = !out->scheme.empty() || (!of_request && !text.starts_with("///"));
  if (may_have_host && text.starts_with("//")) {
    size_t slash = std::min(text.find('/', 2), text.size());
    if (const char* error = parse_authority(text.substr(2, slash - 2), out)) return error;
    text.remove_prefix(slash);
  }
  out->path = text;
  return percent_decoded(text) ? nullptr : "invalid URL escape";
}

Value to_url(const Call& c) {
  std::string_view text = c[0].text();
  if (!c.meter.work(text.size())) return {};
  if (std::string error = url_error(text); !error.empty())
    return Value::error(fmt::format("URL parse error during conversion from string: {}", error));
  Url url;
  url.text = text;
  if (const char* error = parse_url(text.substr(0, text.find('#')), false, &url))
    return Value::error(error);
  return make_opaque<Url>(std::move(url));
}

Value escaped_path(const Call& c) {
  const std::string& path = c.opaque<Url>().path;
  if (!c.meter.allocate(3 * path.size()) || !c.meter.work(path.size())) return {};
  if (std::ranges::all_of(path,
                          [](char one) { return is_unreserved_or(one, "!$&'()*+,;=:@[]%/"); }))
    return Value::of_string(path);
  std::string out;
  for (char one : percent_decoded(path).value_or(""))
    out += is_unreserved_or(one, "$&+,/:;=@")
               ? std::string(1, one)
               : fmt::format("%{:02X}", static_cast<unsigned char>(one));
  return Value::of_string(std::move(out));
}

Value query_of(const Call& c) {
  const std::string& query = c.opaque<Url>().query;
  if (!c.meter.allocate(query.size()) || !c.meter.work(query.size())) return {};
  std::map<std::string, std::vector<Value>> values;
  for (std::string_view pair : split_text(query, '&')) {
    if (!c.meter.allocate_values(8)) return {};
    auto parts = split_text(pair, '=', 2);
    auto key = percent_decoded(parts[0], true),
         value = percent_decoded(parts.size() > 1 ? parts[1] : "", true);
    if (!pair.empty() && pair.find(';') == pair.npos && key && value && valid_utf8(*key) &&
        valid_utf8(*value))
      values[*key].push_back(Value::of_string(std::move(*value)));
  }
  Value::Entries entries;
  for (auto& [key, list] : values)
    entries.emplace_back(Value::of_string(key), Value::of_list(std::move(list)));
  return Value::of_map(std::move(entries));
}

Value part_of_url(const Call& c) {
  const Url& url = c.opaque<Url>();
  auto [name, port] = host_and_port(url.host);
  if (name.starts_with('[') && name.ends_with(']')) name = name.substr(1, name.size() - 2);
  const std::string& wanted = c.node.name;
  std::string_view part = wanted == "getPort"       ? port
                          : wanted == "getHostname" ? name
                          : wanted == "getHost"     ? url.host
                                                    : url.scheme;
  return c[0].substring(part);
}

}  // namespace

std::string url_error(std::string_view text) {
  Url ignored;
  const char* error = parse_url(text, true, &ignored);
  return error ? fmt::format("parse {}: {}", in_quotes(text), error) : "";
}

void add_urls(Functions& f) {
  f.add("url(string) kubernetes:URL", to_url, Cost::kTransform);
  f.add("isURL(string) bool", [](const Call& c) {
    return Value::of_bool(c.meter.work(c[0].text().size()) && url_error(c[0].text()).empty());
  });
  f.add_for("Scheme Host Hostname Port", "kubernetes:URL.get$() string", part_of_url);
  f.add("kubernetes:URL.getEscapedPath() string", escaped_path);
  f.add("kubernetes:URL.getQuery() map(string,list(string))", query_of);
}

}  // namespace kubus::cel
