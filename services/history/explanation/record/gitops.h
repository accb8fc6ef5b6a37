// Changes by Argo CD and Flux: which application made one, and from which commit.
#pragma once

#include <string>

#include "services/history/explanation/record/reader.h"

namespace kubus::explanation {

// If such a tool made the change, sets its `delivery` as far as the reader may see it, and returns
// the way back. Otherwise returns "". The commit is the one that was being synced at that time.
std::string trace_delivery(Reader& reader, Change* change);
// Returns the commit that such a tool was syncing when it made a change, or "".
std::string synced_commit(inquiry::Source& source, uint64_t revision);
// Whether both changes are known to come from the same commit.
bool share_commit(Reader& reader, Change a, Change b);

}  // namespace kubus::explanation
