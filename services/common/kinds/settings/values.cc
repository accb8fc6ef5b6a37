#include "services/common/kinds/settings/values.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/net/url/url.h"

namespace kubus::settings {
namespace {

Error must_be(std::string_view form) {
  return {Code::kBadRequest, fmt::format("must be {}", form)};
}

}  // namespace

Result<DnsEntry> parse_dns_host(std::string_view text) {
  std::string name = to_lower(take_until(&text, '='));
  if (name.ends_with('.')) name.pop_back();
  auto address = ip::parse_address(text);
  if (!containers::is_host_name(name) || !address)
    return must_be("NAME=ADDRESS, such as corp.example=10.0.0.7");
  if (("." + name).ends_with(".cluster.local")) return must_be("a name outside cluster.local");
  return DnsEntry{name, ip::text_of(*address)};
}

Result<DnsEntry> parse_dns_forward(std::string_view text) {
  if (std::ranges::count(text, ':') != 1) return parse_dns_host(text);
  auto out = parse_dns_host(take_until(&text, ':'));
  if (!out) return out;
  out->port = parse_integer<uint16_t>(text).value_or(0);
  return out->port != 0 ? out : must_be("ZONE=ADDRESS:PORT with a port from 1 to 65535");
}

Result<PortRange> parse_port_range(std::string_view text) {
  PortRange out{parse_integer<uint16_t>(take_until(&text, '-')).value_or(0),
                parse_integer<uint16_t>(text).value_or(0)};
  if (out.first == 0 || out.first > out.last) return must_be("FIRST-LAST, such as 20000-32767");
  return out;
}

// The ports of docs/concepts/ports.md and the local ones, with room for "the next free one".
bool is_known_port(int64_t port) {
  constexpr PortRange kKnown[] = {
      {0, 1023}, {4222, 4253}, {6443, 6452}, {8472, 8472}, {10250, 10279}};
  return std::ranges::any_of(kKnown, [&](PortRange range) { return range.contains(port); });
}

Status check_api_name(std::string_view text) {
  bool valid =
      ip::parse_address(text) || validation::check_dns1123_subdomain(to_lower(text)).empty();
  return valid ? Status() : must_be("one DNS name or IP address");
}

Status check_ingress_address(std::string_view text) {
  static const std::vector<ip::Range> kSpecial =
      *ip::parse_networks("0.0.0.0/8,127.0.0.0/8,169.254.0.0/16,224.0.0.0/3");
  auto address = ip::parse_address(text);
  bool valid = address && ip::canonical(text, ip::Family::kV4) == text &&
               std::ranges::none_of(kSpecial, [&](const auto& r) { return r.contains(*address); });
  return valid ? Status()
               : must_be("one IPv4 address of the machines' network, such as 10.0.0.101");
}

// The limits are those of login::read_providers().
Status check_scopes(std::string_view text) {
  constexpr size_t kMaxScopes = 32, kMaxBytes = 256;
  auto is_scope = [](std::string_view word) {
    return !word.empty() && word.size() <= kMaxBytes &&
           std::ranges::all_of(word, [](char c) { return c > ' ' && c <= '~'; });
  };
  std::vector<std::string_view> scopes = split_text(text, ',');
  if (scopes.size() <= kMaxScopes && std::ranges::all_of(scopes, is_scope)) return {};
  return must_be("up to 32 scopes with commas between them, such as openid,email");
}

Status check_secret_name(std::string_view text) {
  return validation::check_dns1123_subdomain(text).empty() ? Status() : must_be("a Secret's name");
}

Status check_secret_reference(std::string_view text) {
  std::string_view ns = take_until(&text, '/');
  if (validation::check_dns1123_label(ns).empty() && check_secret_name(text)) return {};
  return must_be("a Secret as NAMESPACE/NAME");
}

// lego uses the address as the name of a file.
Status check_email(std::string_view text) {
  constexpr size_t kMaxBytes = 250;
  auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 ||
           std::string_view("._+-='").find(static_cast<char>(c)) != std::string_view::npos;
  };
  std::string_view domain = text, user = take_until(&domain, '@');
  bool valid = text.size() <= kMaxBytes && !user.empty() && std::ranges::all_of(user, is_plain) &&
               check_domain(to_lower(domain));
  return valid ? Status() : must_be("an email address, such as ops@example.com");
}

Status check_domain(std::string_view text) {
  bool valid = validation::check_dns1123_subdomain(text).empty() && !ip::parse_address(text);
  return valid ? Status() : must_be("one domain in lower case and without *, such as example.com");
}

Status check_https_url(std::string_view text) {
  auto url = targets::parse_url(text);
  bool valid =
      url && url->tls && (ip::parse_address(url->host) || check_domain(to_lower(url->host)));
  return valid ? Status() : must_be("a URL that starts with https://");
}

std::string client_secret_key(std::string client_id) {
  auto is_other = [](unsigned char c) { return std::isalnum(c) == 0 && c != '-' && c != '.'; };
  std::ranges::replace_if(client_id, is_other, '_');
  return client_id;
}

}  // namespace kubus::settings
