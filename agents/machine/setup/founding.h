// Makes this machine the only member of a replicated control plane.
#pragma once

#include <cstdint>

#include "agents/machine/state/config.h"

namespace kubus::machine {

// Founds it if that was requested: by the first token, a recovery or a restore. Former members
// can't open a route afterwards. The store must be stopped. Does nothing in a cluster with a single
// store.
Status prepare_member(const ClusterConfig& config, const Layout& layout, int64_t now_unix_seconds);

}  // namespace kubus::machine
