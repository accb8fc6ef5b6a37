// The part of a verdict that judges one object by its finding, its Pods and its rollout. Pure.
#pragma once

#include "services/history/verdict/judge.h"

namespace kubus::verdict {

// After a machine has started, its programs fail until they reach each other.
inline constexpr int64_t kRebootSeconds = 120;

Verdict judge_object(const Facts& facts, const ObjectKey& key);

// Returns until when these workloads may fail because a backend of the same change didn't serve
// yet: a Job, a custom object, or a workload without a serving Pod.
int64_t awaits_backend_until(const Facts& facts, const std::set<ObjectKey>& callers);

// Whether a revert would bring back a template whose Pods were crashing.
bool replaces_crashing_release(const Facts& facts, const Subject& subject);

}  // namespace kubus::verdict
