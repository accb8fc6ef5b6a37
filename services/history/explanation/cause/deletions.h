// Finds who deleted an object, or asked for it.
#pragma once

#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// Returns the nearest recorded cause of a revision that came from outside the cluster.
std::optional<Change> outside_cause_of(Reader& reader, uint64_t revision);
// Returns the deletion of the last object of that name, if it is deleted or terminating.
std::optional<Change> deletion_of(Reader& reader, const ObjectKey& key);
// Sets cause, certainty, evidence and notes for an object that is deleted or terminating.
Repair find_deletion(Reader& reader, const ObjectKey& key, Explanation* out);

}  // namespace kubus::explanation
