// Decides which replies give a person or an outside program the values of Secrets, or a way into a
// Pod, and records them in the AccessLog.
#pragma once

#include "schemas/lib/base/result.h"
#include "services/store/intake/incoming.h"
#include "services/store/operation/scope.h"
#include "services/store/replies/replies.h"

namespace kubus::store {

// Call with each reply that may have objects. The Replier then holds it until its records are
// durable. If they can't be written, the reply becomes a failure. `first_change`: the revision from
// which changes are the request's own; those need no record, because the history has them.
void record_accesses(Environment& env, const Incoming& incoming, Revision first_change,
                     ReplyData* reply);

// Returns the error for a reply that can't leave, because its record isn't durable.
Error not_recorded(std::string_view why);

}  // namespace kubus::store
