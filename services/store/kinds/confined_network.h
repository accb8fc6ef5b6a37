// The rule `network` for objects that make a node or the control plane connect on behalf of a
// confined namespace. Where a name decides, the component that resolves it checks the address.
#pragma once

#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {

// kForbidden: the object gains a target that the rule forbids. `before` is null on create.
Status check_confined_network(const Context& ctx, const json::object* before,
                              const json::object& object);

}  // namespace kubus::store::kinds
