// The rules of `--network wireguard`: who switches it, who joins, and what a machine can publish
// about itself.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Judges writes of Nodes, of new NodeCredentials and of the namespace kube-system. Removes the
// agent's annotations from a new Node, and tells a joining machine the cluster's network.
Step check_private_network(Scope& s, Draft* draft);

}  // namespace kubus::store
