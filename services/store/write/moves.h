// What the store guarantees for VolumeMoves (kinds/storage/moves.h), however old the caches of
// their writers are.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// The stage that judges the status of a move and the binding of a Pod. kForbidden: that part isn't
// the writer's; kConflict: the state of a move doesn't allow the write.
Step check_moves(Scope& s, Draft* draft);

// Returns the move that the operation names, if it is active and the caller is its source.
Result<Object> move_of_caller(const Scope& s);

}  // namespace kubus::store
