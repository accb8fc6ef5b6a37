// The configuration of a resolver, as in /etc/resolv.conf.
#pragma once

#include <string>
#include <vector>

namespace kubus::agents {

struct DnsConfig {
  std::vector<std::string> servers, searches, options;
};

DnsConfig parse_resolv_conf(const std::string& text);

}  // namespace kubus::agents
