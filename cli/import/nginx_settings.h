// Carries the protections in the ConfigMap of ingress-nginx over to its Ingresses. Pure.
#pragma once

#include "cli/import/plan.h"

namespace kubus::cli::moving {

// Adds annotations to the manifest of an Ingress, and a note. Kubus enforces each of them, or
// refuses the Ingress's requests.
void add_global_protections(const Inventory& old, Step* step);

}  // namespace kubus::cli::moving
