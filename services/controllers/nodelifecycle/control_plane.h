// The Node of a machine that runs the control plane: its role, and the taint that keeps Pods away
// once the cluster has other nodes. Pure.
#pragma once

#include <set>
#include <string>

#include "schemas/lib/object.h"

namespace kubus::controllers::nodelifecycle {

// Splits names that are separated by commas.
std::set<std::string, std::less<>> control_plane_nodes(const std::string& names);

// Returns the merge patch that marks the node; "" if there is nothing to do. The taint is added
// once: whoever removes it keeps the node open. `others`: whether the cluster has other nodes.
std::string control_plane_patch(const Object& node, bool others, bool schedulable);

}  // namespace kubus::controllers::nodelifecycle
