// What a change leaves behind that a revert doesn't undo. Times are Unix seconds.
#pragma once

#include <cstdint>
#include <optional>

#include "services/common/kinds/requests/comparison.h"
#include "services/history/verdict/judge.h"

namespace kubus::verdict {

// Returns whether the change's command may have changed data: a container has started in a Pod that
// one of its workloads or Jobs has got since, or the history can't show that none has. `watched`
// adds the workloads that read its configuration. Blocks.
bool may_have_changed_data(inquiry::Source& source, const inquiry::Events& change,
                           const WatchList& watched = {});

// The recent requests of the watched routes, whichever Pod has answered them.
struct SiteHealth {
  bool has_requests = false;         // at any time
  bool works = false;                // enough have succeeded, also wherever some had failed
  std::optional<ObjectKey> failing;  // a route
  requests::Sample failures = {};    // of that route
};
// Ignores the requests before `since`. Pure.
SiteHealth site_health(const Facts& facts, int64_t since);

}  // namespace kubus::verdict
