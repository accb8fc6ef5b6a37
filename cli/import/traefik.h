// Translates what was written for the Traefik of k3s, where Kubus' Ingress can do the same. Pure.
#pragma once

#include "cli/import/plan.h"

namespace kubus::cli::moving {

// Changes the manifest of an Ingress or a NetworkPolicy, and adds a note for each change.
void translate_for_traefik(const Inventory& old, Step* step);

// For objects without the Traefik of k3s: notes a policy that admits a Traefik that they lack.
void warn_of_absent_traefik(const Inventory& old, Step* step);

}  // namespace kubus::cli::moving
