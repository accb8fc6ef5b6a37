// The part of a verdict that compares the calls of watched workloads with those before the change.
// Pure.
#pragma once

#include <vector>

#include "services/history/verdict/judge.h"

namespace kubus::verdict {

struct JudgedCalls {
  // One for each way in which calls fail more than before. A good one is only a remark.
  std::vector<Verdict> verdicts;
  uint64_t count = 0;  // of the calls after the change
};
JudgedCalls judge_calls(const Facts& facts);

}  // namespace kubus::verdict
