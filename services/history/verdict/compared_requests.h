// The part of a verdict that compares requests: those of new Pods with those of old ones, and those
// after the rollouts with those before the change. Pure.
#pragma once

#include <vector>

#include "services/history/verdict/judge.h"

namespace kubus::verdict {

// Returns a verdict for each rule of a route whose requests fail more than before. Adds the number
// of the requests that show the change's effect to `judged`.
std::vector<Verdict> judge_requests(const Facts& facts, uint64_t* judged);

}  // namespace kubus::verdict
