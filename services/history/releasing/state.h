// The progress of a Release as typed fields, and its invariants. releases.fbs describes the fields.
// Times are Unix seconds, and 0 means that one isn't set. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/object.h"

namespace kubus::releasing {

enum class Phase : uint8_t { kRunning, kWatching, kCompleted, kReverted, kFailed, kCancelled };

// Why a Release fails.
enum class Reason : uint8_t {
  kNone,
  kRefused,
  kOutdated,  // an object has changed since the plan was made
  kNoSnapshot,
  kNotReady,  // a Job or a rollout has failed
  kTimedOut,
  kSuperseded,
  kRestored,
  kInvalid,
  kGuardFailed,
};

struct Progress {
  Phase phase = Phase::kRunning;
  Reason reason = Reason::kNone;
  std::string message = {};
  size_t done = 0;  // steps
  int64_t waiting_since = 0, end_time = 0;
  bool yields = false;
  std::vector<std::string> snapshots = {}, jobs = {};
  std::string guard = {};

  bool has_ended() const { return phase >= Phase::kCompleted; }
  friend bool operator==(const Progress&, const Progress&) = default;
};

Progress progress_of(const Object& release);
// Returns a merge patch for the status.
boost::json::object patch_of(const Progress& progress);

// Whether `next` may follow `last`. Logs what it violates.
bool is_valid_step(bus::Log& log, const Progress& last, const Progress& next);

}  // namespace kubus::releasing
