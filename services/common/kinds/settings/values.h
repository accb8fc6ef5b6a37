// The forms of single settings, for the options, the store and the components alike. An error
// continues the name of the option or field. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::settings {

struct DnsEntry {
  std::string name, address;  // the name in lower case, without a final dot
  uint16_t port = 0;          // of a zone's server; 0: the usual one
};
// "git.example.com=10.0.0.7"
Result<DnsEntry> parse_dns_host(std::string_view text);
// "corp.example=10.0.0.53", or with a port after an IPv4 address.
Result<DnsEntry> parse_dns_forward(std::string_view text);

inline constexpr const char* kUsualNodePorts = "30000-32767";
struct PortRange {
  uint16_t first = 0, last = 0;
  bool contains(int64_t port) const { return port >= first && port <= last; }
};
Result<PortRange> parse_port_range(std::string_view text);
// Whether the port is below 1024, or one that Kubus usually takes on some machine.
bool is_known_port(int64_t port);

Status check_api_name(std::string_view text);
Status check_ingress_address(std::string_view text);
// "openid,email"
Status check_scopes(std::string_view text);
Status check_secret_name(std::string_view text);
// "kube-system/wildcard"
Status check_secret_reference(std::string_view text);
Status check_email(std::string_view text);
Status check_domain(std::string_view text);
Status check_https_url(std::string_view text);
// Returns the key of that client's secret in the Secret `loginSecretName`.
std::string client_secret_key(std::string client_id);

}  // namespace kubus::settings
