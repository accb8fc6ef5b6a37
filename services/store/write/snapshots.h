// What the store guarantees for LocalSnapshots and VolumeReverts (kinds/storage/snapshots.h),
// however old the caches of their writers are.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// The stage that judges their statuses, and the bindings and moves that a revert excludes.
// kForbidden: that part isn't the writer's; kConflict: the state of a revert doesn't allow it.
Step check_snapshots(Scope& s, Draft* draft);

}  // namespace kubus::store
