// What admission adds to Pods: priority, the ServiceAccount's token, default tolerations.
#pragma once

#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {

// Sets priority and preemption policy by the named PriorityClass, else by the default one, else to
// 0. Returns kForbidden if the class doesn't exist or the Pod sets other values.
Status admit_priority(Context& ctx, json::object& pod);
// Mounts a volume with token, CA certificate and namespace in every container that has nothing at
// that path, and adds the account's pull secrets. Returns kForbidden if the account doesn't exist.
Status inject_service_account(Context& ctx, json::object& pod);
// Lets the Pod stay for `seconds` on a node that is not ready or unreachable, unless it has
// tolerations for that.
void add_default_tolerations(json::object& pod, int64_t seconds);

}  // namespace kubus::store::kinds
