// The stage of writes of policies, bindings and webhook configurations that needs more than the
// object: it compiles their expressions on a worker, sets status.typeChecking, and checks that the
// writer may read the parameters.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Call when `draft->now` is otherwise valid. Does nothing for other kinds.
Step check_policy_write(Scope& s, Draft* draft);

}  // namespace kubus::store
