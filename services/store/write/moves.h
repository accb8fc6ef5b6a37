// What the store guarantees for VolumeMoves and VolumeStandbys (kinds/storage), however old the
// caches of their writers are.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// The stage that judges the status of a move and the binding of a Pod. kForbidden: that part isn't
// the writer's; kConflict: the state of a move doesn't allow the write.
Step check_moves(Scope& s, Draft* draft);

// Returns the move that the operation names, if it is active and the caller is its reporter.
Result<Object> move_of_caller(const Scope& s);
// Returns the VolumeStandby that the operation names, if the caller is the present node of its
// volumes.
Result<Object> standby_of_caller(const Scope& s);

}  // namespace kubus::store
