// The nftables rules that keep the packets of Pods inside the tunnel, whatever happens to the
// interface and its routes. Pure.
#pragma once

#include <string>

#include "agents/network/routes/plan.h"

namespace kubus::network {

// Such as "ip kubus-wg-kb01234567", for each family.
std::string guard_table(const std::string& device, ip::Family family);

// Returns the commands that replace the tables in one transaction. `cluster.wireguard` is set.
std::string guard_commands(const Cluster& cluster, const Machines& machines);

}  // namespace kubus::network
