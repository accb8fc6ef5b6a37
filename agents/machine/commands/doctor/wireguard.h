// What `kubus doctor` says about the private network.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/commands/doctor/checks.h"

namespace kubus::machine::commands {

// Judges what the machines have published on their Nodes. Pure. `reporters`: whole Nodes;
// `peers`: all Nodes, possibly with only the parts that network agents get.
Check judge_wireguard(const std::vector<Object>& reporters, const std::vector<Object>& peers);

// Checks this machine's interface and the reports: all on the control plane, else its own.
Check check_wireguard(Session& session, const ClusterConfig& config);

// For a machine that has just joined: waits a while until that check passes, and else prints its
// problems as warnings.
void await_tunnel(const Layout& layout, const ClusterConfig& config);

}  // namespace kubus::machine::commands
