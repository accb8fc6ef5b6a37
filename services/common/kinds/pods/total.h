// What a Pod needs, from what its containers need.
#pragma once

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus {

// Returns the sum over containers and sidecars, or what an init container needs together with the
// sidecars before it if that is more. `of` returns the Sum of a container; Sum has add() and
// raise_to(), which keeps the larger amounts.
template <class Sum, class Of>
Sum pod_total(const core::v1::PodSpec& spec, Of of) {
  Sum total, sidecars, most;
  if (spec.containers()) {
    for (const core::v1::Container* c : *spec.containers()) total.add(of(*c));
  }
  if (spec.init_containers()) {
    for (const core::v1::Container* c : *spec.init_containers()) {
      Sum own = of(*c);
      if (text_of(c->restart_policy()) == "Always") {
        total.add(own);
        sidecars.add(own);
        most.raise_to(sidecars);
      } else {
        own.add(sidecars);
        most.raise_to(own);
      }
    }
  }
  total.raise_to(most);
  return total;
}

}  // namespace kubus
