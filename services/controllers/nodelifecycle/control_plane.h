// The Node of a machine that runs the control plane: its role, and the taint that keeps Pods away
// once the cluster has other nodes. Pure.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "schemas/lib/object.h"

namespace kubus::controllers::nodelifecycle {

// Splits names that are separated by commas.
std::set<std::string, std::less<>> control_plane_nodes(const std::string& names);

// Returns the merge patch that marks the node; "" if there is nothing to do. The taint is added
// once: whoever removes it keeps the node open. `others`: whether the cluster has other nodes.
// Without any, nothing could run, so the taint goes again, as it does with `schedulable`. On a node
// that `is_in_use` by Pods or volumes it is only a preference: they may fit nowhere else.
std::string control_plane_patch(
    const Object& node, bool others, bool schedulable,
    const std::function<bool()>& is_in_use = [] { return false; });

}  // namespace kubus::controllers::nodelifecycle
