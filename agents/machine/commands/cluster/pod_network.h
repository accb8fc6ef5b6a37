// Switches all machines of a cluster to WireGuard, or back.
#pragma once

#include <optional>
#include <string>

#include "agents/machine/session/session.h"
#include "agents/machine/state/config.h"

namespace kubus::machine::commands {

// A machine takes WireGuard only from the cluster. So if `requested` differs from `present` in
// that, this puts the present network back and returns the requested one, for switch_network().
// kBadRequest: this machine is only a node. kUnavailable: it can't use WireGuard.
Result<std::optional<std::string>> take_network_switch(const ClusterConfig& present,
                                                       ClusterConfig* requested);

// Records in the cluster whether it uses WireGuard. Fails with the machines that are in the way.
Status record_network(Session& session, bool wireguard);

// Records `network`, and waits up to `seconds` until all Ready machines have switched.
Status switch_network(const Layout& layout, const std::string& network, int seconds);

}  // namespace kubus::machine::commands
