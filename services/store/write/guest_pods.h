// Keeps Pods from guests that can't run them, whoever writes.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Returns kForbidden for a write that gives a guest a Pod with an obstacle: a create, a binding, a
// new image or annotation, or a GuestNode with a name that such a Pod or a local volume has as its
// node. Changed labels pass, and a controller evicts the Pod. Needs the draft's stored form.
Step check_guest_pods(Scope& s, Draft* draft);

}  // namespace kubus::store
