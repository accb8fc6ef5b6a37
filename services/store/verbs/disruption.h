// PodDisruptionBudgets: which evictions they allow. A controller keeps their status.
#pragma once

#include "services/store/write/write.h"

namespace kubus::store {

// Counts the eviction of a Pod against its budget. kTooManyRequests: the budget doesn't allow it
// now; kInternal: the Pod has several.
Step spend_disruption(Scope& s, const Draft& pod);

// Gives the Pod the condition DisruptionTarget, unless it has it, and loads it again.
Step mark_evicted(Scope& s, Draft* pod);

}  // namespace kubus::store
