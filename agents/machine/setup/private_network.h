// This machine's part in the private network of `--network wireguard`.
#pragma once

#include <string>

#include "agents/machine/state/config.h"
#include "schemas/lib/object.h"

namespace kubus::machine {

bool uses_wireguard(const ClusterConfig& config);
// Changes `network`, and keeps the former value for the way back.
void set_wireguard(bool on, ClusterConfig* config);

// Returns what this machine lacks for WireGuard, with the remedy; "" if nothing.
std::string wireguard_lack(const ClusterConfig& config);
// The same as the value of the annotation.
std::string wireguard_support(const ClusterConfig& config);

// Returns this machine's option that doesn't work with guests, such as "--network vxlan"; or "".
std::string guest_network_lack(const ClusterConfig& config);

// Keeps the UDP port if the cluster's interface has it or it is free, else takes the next free one.
// Does nothing without WireGuard.
Status choose_wireguard_port(const Layout& layout, ClusterConfig* config);

// Gives a machine behind NAT its node's address, on an interface of its own, or removes that.
Status hold_tunnel_address(const ClusterConfig& config, const Layout& layout);
Status drop_tunnel_address(const Layout& layout);

// Follows the annotation of the namespace kube-system: changes the settings on disk, and has the
// supervisor restart the components that use them. For children of the supervisor.
Status adopt_pod_network(const Layout& layout, const Object& cluster);

}  // namespace kubus::machine
