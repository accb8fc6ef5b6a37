// What the lives of a workload's Pods say for and against its suspects.
#pragma once

#include "services/history/explanation/record/clues.h"

namespace kubus::explanation {

// Whether all Pods of the workload were ready at that revision, and it had no Problem.
bool was_sound(Reader& reader, const ObjectKey& workload, Revision at);

struct Testimony {
  Reader& reader;
  const Case& problem;
  const Clues& clues;
  const Witness* witness;  // may be null
  uint64_t failing_since;  // the creation of the failing Pod; 0: unknown

  // For a suspect among the workload's own inputs: clears it if Pods fail without it. Keeps
  // kDiffers only if Pods worked without it and failed at once with it, and says so.
  void compare_pods(Suspect* suspect) const;
  // Returns the start of the same problem, in Unix seconds, if it existed just before the change.
  std::optional<int64_t> failed_before(const Suspect& suspect) const;
};

}  // namespace kubus::explanation
