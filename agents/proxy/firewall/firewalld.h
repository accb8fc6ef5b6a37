// The openings as two policies of firewalld, which since 2.2 can lock its table against all other
// programs. A policy is a file in firewalld's configuration, so it survives reloads. `name`: that
// of the cluster's nftables table.
#pragma once

#include <string>

#include "agents/proxy/firewall/filter.h"
#include "schemas/lib/base/result.h"

namespace kubus::proxy {

bool is_firewalld(const Filter& filter);
// Whether this is firewalld's table, with the cluster's policies.
bool has_policies(const Filter& filter, const std::string& name);

// Adds or updates the policies. Reloads firewalld only to add them, and runs no program if they are
// up to date. `filter`: firewalld's table. Blocks.
Status open_firewalld(const Filter& filter, const std::string& name, const ClusterTraffic& traffic);
// Removes the policies. Until its next reload, firewalld lists them without rules. Blocks.
Status close_firewalld(const std::string& name);

}  // namespace kubus::proxy
