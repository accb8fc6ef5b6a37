// The admission subscribers that have chosen no phase. They see each change as it would be stored,
// also a binding, a scale, and what follows from a write, such as the ServiceAccount of a
// Namespace.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Asks about the encoded draft, or returns the denial. A missing answer doesn't end the run: it
// goes on provisionally, so that all changes of the request are asked about at once.
Step ask_subscribers(Scope& s, Draft* draft);

// Whether their answers have patches for the draft, which is the next change of the operation.
bool has_subscribers_patches(const Scope& s, const Draft& draft);
// Applies these to `draft->now`. Names, uid and resourceVersion can't be changed. kInternal names a
// subscriber with a bad patch.
Status apply_subscribers_patches(Scope& s, Draft* draft);

}  // namespace kubus::store
