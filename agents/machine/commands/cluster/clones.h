// Keeps a machine from starting beside another one that has a copy of its disk.
#pragma once

#include "agents/machine/state/config.h"

namespace kubus::machine::commands {

// For a machine that has joined, before it takes an address or starts anything. `saved` has its
// former address. Returns kForbidden if another machine runs as its node. A machine that keeps its
// address starts without the control plane, and keep_machine() then completes the check.
Status become_holder(const Layout& layout, const ClusterConfig& saved, const ClusterConfig& next);

// For a machine of the control plane that gets another address. Returns kForbidden if the cluster's
// API still answers at the former one.
Status check_former_address(const Layout& layout, const ClusterConfig& saved,
                            const ClusterConfig& next);

}  // namespace kubus::machine::commands
