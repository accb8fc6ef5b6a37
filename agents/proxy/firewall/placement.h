// Where a cluster's openings go in a table of the machine's firewall. Pure.
//
// A packet that one table drops is lost, whatever other tables decide. So each chain that drops by
// default gets a jump to a chain of ours in its own table. The jump comes after the administrator's
// rules, which stay in force, and before the default. `name`: that of the cluster's nftables table.
#pragma once

#include <string>
#include <vector>

#include "agents/proxy/firewall/filter.h"

namespace kubus::proxy {

// These return commands for the filter's program; "": nothing must change.
std::string opening_commands(const Filter& filter, const std::string& name,
                             const ClusterTraffic& traffic);
std::string closing_commands(const Filter& filter, const std::string& name);

// Returns a line for each chain that can drop the cluster's packets: family, hook, "closed" if the
// chain drops by default and lacks the openings or else "rules", and a command that lists it.
std::string describe_obstacles(const Filter& filter, const std::string& name);

}  // namespace kubus::proxy
