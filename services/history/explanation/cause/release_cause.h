// Treats a release as one suspect, together with its Jobs.
#pragma once

#include "services/history/explanation/cause/cause.h"
#include "services/history/explanation/place/request_path.h"

namespace kubus::explanation {

// If no cause is known, blames the release that started the failed Job, or the release that has
// run a Job and made all other candidates. Otherwise only marks the Jobs of the cause's release.
void blame_release(Reader& reader, const Case& problem, Explanation* out, Repair* repair);

// Follows find_way_back(), for releases that ran a Job. Names the command that reverts their data,
// or reports that they were undone.
void advise_on_migration(Reader& reader, const Repair& repair, Explanation* out);

// Returns the change that stopped a workload's old Pods first, if requests failed only until a new
// Pod was ready, or if that Pod is still starting.
std::optional<Change> release_behind_gap(Reader& reader, const RequestPath& path,
                                         const Traffic& traffic);
// For an object without a problem: names such a change if it explains the recent errors.
void note_past_gap(Reader& reader, const Object& object, Explanation* out);

}  // namespace kubus::explanation
