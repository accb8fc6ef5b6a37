// Finds what an import brings, but what won't work here. It asks the code that later decides: the
// Ingress' reader of annotations, and the scheduler's filters. Pure.
#pragma once

#include "cli/import/plan.h"

namespace kubus::cli::moving {

// Adds a warning for each such object of the plan.
void warn_of_failures(const Inventory& here, ImportPlan* plan);

}  // namespace kubus::cli::moving
