// The one way by which an object of any kind is created, changed or removed.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Takes the draft through the stages, and fills `s.out`. Unless it is done, the caller must roll
// back. Called directly, it stores a change that the store itself has made to a loaded object.
Step write_object(Scope& s, Draft* draft);
// The same for input in `draft->now`, which has the kind of the subresource's body. It creates the
// object if none was loaded.
Step write_proposed(Scope& s, Draft* draft);
// The same for a removal; `draft->now` is the last state.
Step write_removal(Scope& s, Draft* draft);

// Makes the writer the owner of what it changed. Proposed objects get this as a stage.
void own_fields(Scope& s, Draft* draft);

}  // namespace kubus::store
