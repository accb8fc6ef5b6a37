// The status of ResourceQuotas is written once for each batch that changed what they count. So
// every committed revision that readers can see has the right one, and many creates cost one write.
#pragma once

#include "services/store/operation/scope.h"

namespace kubus::store {

// Call before the batch is committed.
void write_quota_status(Environment& env, Transaction& tx);

}  // namespace kubus::store
