// Runs kubus-store on the files of a cluster.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine::commands {

// kConflict if the cluster runs.
Status require_stopped(const Layout& layout);

// Replaces this process by kubus-store with the cluster's state and these further options. Returns
// only if that fails.
Status exec_store(const Layout& layout, const std::vector<std::string>& options);

}  // namespace kubus::machine::commands
