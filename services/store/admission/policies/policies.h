// Admission policies as reviewers. Loop thread only.
#pragma once

#include "services/store/admission/review/reviewer.h"
#include "services/store/state/view.h"

namespace kubus::store {

// Returns a reviewer for each binding whose policy exists, by the names of policy and binding.
Reviewers policy_reviewers(Phase phase, const View& view);

}  // namespace kubus::store
