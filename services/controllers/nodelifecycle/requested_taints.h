// Adds the taints that a kubelet requests after it has registered. A node can't write its taints
// itself: without one of them, it would get Pods and their Secrets. Pure.
#pragma once

#include <string>

#include "schemas/lib/object.h"

namespace kubus::controllers::nodelifecycle {

// Returns the merge patch that adds the newly requested taints; "" if there is nothing to do. Each
// is added once, and no taint of the Node is changed or removed.
std::string requested_taints_patch(const Object& node);

}  // namespace kubus::controllers::nodelifecycle
