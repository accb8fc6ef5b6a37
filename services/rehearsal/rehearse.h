// Rehearses a change in forks of a snapshot, and reports its consequences to one user.
#pragma once

#include <memory>
#include <string>

#include "schemas/lib/base/result.h"
#include "services/history/plan/answer.h"
#include "services/history/plan/question.h"
#include "services/rehearsal/fork/limits.h"
#include "services/rehearsal/fork/snapshot.h"

namespace kubus::wire {
struct IdentityT;
}

namespace kubus::rehearsal {

// The user who asks. With neither member set, the user has all permissions, as for an export.
struct Asker {
  const wire::IdentityT* user = nullptr;  // as through a gateway
  std::string actor = {};                 // as on the bus
};

// Returns the answer, also for a change that the fork's store refuses. It names only objects that
// the asker may read in the snapshot, and counts the other consequences. The same arguments give
// the same answer. Blocks.
// Errors: kBadRequest for an undo, which the caller turns into operations; kNotFound for an unknown
// node; those of Fork::run_to_rest().
Result<plan::Answer> rehearse(const std::shared_ptr<const Snapshot>& snapshot,
                              const plan::Question& question, const Asker& asker,
                              const Limits& limits = {});

}  // namespace kubus::rehearsal
