// The firewalls in the kernel. All functions block, and use the network namespace of the calling
// thread. `name`: that of the cluster's nftables table.
#pragma once

#include <set>
#include <string>

#include "agents/proxy/firewall/openings.h"
#include "schemas/lib/base/result.h"

namespace kubus::proxy {

// Adds or updates the cluster's openings in all firewalls that drop by default. Returns the first
// error, after it has tried all.
Status open_firewalls(const std::string& name, const ClusterTraffic& traffic);
Status close_firewalls(const std::string& name);
// Returns the lines of describe_obstacles() for all firewalls.
Result<std::string> describe_firewalls(const std::string& name);

// Returns a number that changes with each transaction of nftables, and so of iptables-nft.
uint32_t nftables_generation();
// Returns a text that changes with the filter rules of iptables-legacy, which has no such number.
std::string legacy_rules();

// Returns the addresses of other nodes, from the routes and the tunnel of the network agent.
std::set<ip::Address> peer_addresses(const ip::ClusterRanges& pods, const std::string& tunnel);

}  // namespace kubus::proxy
