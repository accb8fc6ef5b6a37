// The address translation of Pods on the node's bridge: masquerading, and hostPorts.
//
// The plugin portmap writes the rules of hostPorts only when a Pod starts. These come after its
// rules, and take over when a firewall has removed those.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agents/proxy/firewall/openings.h"
#include "agents/proxy/refused/report.h"

namespace kubus::proxy {

struct HostPort {
  std::string protocol;                // "tcp", "udp" or "sctp"
  std::optional<ip::Address> address;  // not set: all addresses of the node
  uint16_t port = 0;
  ip::Address pod;
  uint16_t pod_port = 0;
  std::string sandbox = {};  // the path of the Pod's network namespace
  RefusedObject owner = {};  // the Pod
};
using Complaints = std::map<RefusedObject, std::string>;

// Returns the hostPorts in a file of the CNI library's cache of results. Skips what is malformed.
std::vector<HostPort> parse_host_ports(const std::string& cached);

// Returns the nftables commands that replace the tables of that name. They also have the
// reset_chains().
std::string pod_nat_commands(const std::string& table, const ClusterTraffic& traffic,
                             const std::vector<HostPort>& ports);

// Removes the hostPorts of Pods whose rules `dry_run` refuses. Returns its complaints.
Complaints drop_refused(const std::function<Status(const std::vector<HostPort>&)>& dry_run,
                        std::vector<HostPort>* ports);

}  // namespace kubus::proxy
