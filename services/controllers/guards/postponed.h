// The deletions that a command has left to its Guard, because no revert could bring the data back.
#pragma once

#include <vector>

#include "services/history/inquiry/events.h"

namespace kubus::controllers::guard {

struct PostponedDeletions {
  std::vector<Object> due;
  // A workload that stays names one of them, or somebody has worked on the command's objects since,
  // perhaps to take it back.
  bool maybe_wanted = false;
};

// Returns the objects that the command has marked with guards::kPrunedAnnotation, as they are now.
// Leaves out those that have lost the mark since, as they do by an undo of the command.
Result<PostponedDeletions> find_postponed(inquiry::Source& source, const ObjectKey& guard,
                                          const inquiry::Events& command);

}  // namespace kubus::controllers::guard
