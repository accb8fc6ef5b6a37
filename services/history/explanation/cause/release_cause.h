// What a release does beyond its fields: it can migrate data, and stop the old Pods first.
#pragma once

#include "services/history/explanation/cause/cause.h"
#include "services/history/explanation/place/request_path.h"
#include "services/history/explanation/record/changes.h"

namespace kubus::explanation {

// Returns nullopt for a Job that somebody has started by itself.
std::optional<releases::Command> release_of(Reader& reader, const Change& job);

// Follows find_way_back(), for releases that ran a Job. Names the command that reverts their data,
// or reports that they were undone.
void advise_on_migration(Reader& reader, const Repair& repair, Explanation* out);

// Returns the change that stopped a workload's old Pods first, if requests failed only until a new
// Pod was ready, or if that Pod is still starting.
std::optional<Change> release_behind_gap(Reader& reader, const RequestPath& path,
                                         const Traffic& traffic);
// For an object without a problem: names such a change, or a backend's crash, if it explains the
// recent errors.
void note_past_gap(Reader& reader, const Object& object, Explanation* out);

}  // namespace kubus::explanation
