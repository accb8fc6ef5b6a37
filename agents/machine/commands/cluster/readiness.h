// Waits until a cluster that was just started answers and its node is Ready.
#pragma once

#include "agents/machine/state/config.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::machine::commands {

// Prints each part as it becomes ready. Fails early if the supervisor has ended (kUnavailable) or
// if another program has one of the cluster's ports (kConflict). kTimeout names what is not ready
// and which components fail.
Status wait_until_ready(const Layout& layout, const ClusterConfig& config, int seconds);

// Returns when this machine's Node reports a pool, so that claims can have the class `snapshots`.
Status wait_until_pool_is_usable(const Layout& layout);

bool is_ready_node(const Object& node);

}  // namespace kubus::machine::commands
