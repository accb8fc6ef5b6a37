// What the scheduler keeps of a Pod that has its node.
#pragma once

#include <functional>

#include "schemas/lib/object.h"

namespace kubus::scheduler {

// Returns a function for InformerOptions::trim. It copies a Pod without a node as it is, and
// reduces the others to the fields that count on a node: resources, ports, claims, labels and
// affinity.
std::function<Object(const Object&)> pod_trimmer();

}  // namespace kubus::scheduler
