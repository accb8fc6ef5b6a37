// The step of a Release that takes the snapshot of a claim.
#pragma once

#include <string>
#include <vector>

#include "services/history/inquiry/source.h"
#include "services/history/releasing/decide.h"

namespace kubus::releasing {

// Returns the snapshot that the command has ordered for the claim, or that has the claim; empty if
// there is none. Pure.
Object snapshot_of_command(const std::vector<Object>& all, std::string_view mark,
                           std::string_view claim);
Sight sight_of_snapshot(const Object& snapshot);

// Returns the request that orders the snapshot. `all`: those of the claim's namespace. `earlier`:
// the application's earlier Releases, newest first. Blocks.
Result<wire::RequestT> order_snapshot(inquiry::Source& writer, const wire::SnapshotOrderT& order,
                                      const ObjectKey& claim, const std::vector<Object>& all,
                                      const std::vector<Object>& earlier);

}  // namespace kubus::releasing
