// The rules of `--network wireguard`: who switches it, who joins, and what a machine can publish
// about itself. Also the networks that exclude guests.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Judges writes of Nodes, new NodeCredentials and GuestNodes, the settings and kube-system. Removes
// the agent's annotations from a new Node, and tells a joining machine the cluster's network.
Step check_private_network(Scope& s, Draft* draft);

}  // namespace kubus::store
