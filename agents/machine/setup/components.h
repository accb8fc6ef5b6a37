// The processes of a cluster and their arguments.
#pragma once

#include <vector>

#include "agents/machine/state/config.h"
#include "agents/machine/supervisor/supervisor.h"

namespace kubus::machine {

// In start order. Everything that they need must be on disk (see prepare.h).
std::vector<ChildSpec> components_of(const ClusterConfig& config, const Layout& layout);

// The gateway, the DNS agent or the network agent alone.
ChildSpec gateway_of(const ClusterConfig& config, const Layout& layout);
ChildSpec dns_of(const ClusterConfig& config, const Layout& layout);
ChildSpec network_of(const ClusterConfig& config, const Layout& layout);

// Returns "https://ADDRESS:PORT" for people on other machines: the control plane's shared address
// if it has one, else this machine's.
std::string api_url_of(const ClusterConfig& config, const Layout& layout);
// Returns the dashboard's URL for links, which ends with "/ui/"; "" if links are turned off.
std::string dashboard_url_of(const ClusterConfig& config, const Layout& layout);

// Lets the kubelet check --kubelet-arg, and that the reservations leave room for Pods. kBadRequest
// has its message.
Status check_kubelet_args(const ClusterConfig& config, const Layout& layout);

}  // namespace kubus::machine
