// Reads of transient kinds, whose objects are computed for each answer. Loop thread only.
#pragma once

#include "services/store/operation/scope.h"

namespace kubus::store {

// ComponentStatuses are answered from the leases of the components. For metrics the answer holds
// the Pods or Nodes that are measured: the caller, a gateway, adds their usage.
Step run_computed_get(Scope& s);
Status run_computed_list(Scope& s);

}  // namespace kubus::store
