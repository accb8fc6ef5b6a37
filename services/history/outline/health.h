// What a workload's or a node's own status says. Pure. Problems come from the diagnosis alone.
#pragma once

#include <cstdint>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::outline {

// The worst is first.
enum class Health : uint8_t { kProblem, kProgressing, kHealthy, kStopped };
// "problem", "progressing", "healthy" or "stopped".
std::string_view health_word(Health health);

enum class Phase : uint8_t {
  kStarting,
  kRollingOut,
  kScalingDown,
  kNotReady,
  kDeleting,
  kReady,
  kRunning,
  kScheduled,
  kScaledToZero,
  kSuspended,
  kCordoned,
  kFinished,
  kFailed,
  kNotRecorded,  // the value was pruned or purged
};

struct Condition {
  Phase phase = Phase::kNotRecorded;
  // Pods. Of a Job: those that succeeded, and its completions. Of a CronJob: its running Jobs.
  int32_t ready = 0, desired = 0;

  Health health() const;           // never kProblem
  std::string_view state() const;  // for people: "Rolling out"
  friend bool operator==(const Condition&, const Condition&) = default;
};

// Objects of other kinds are ready unless they are being deleted.
Condition condition_of(const Object& object);

}  // namespace kubus::outline
