// What a Release does next. Times are Unix seconds. Pure.
#pragma once

#include <optional>
#include <string>

#include "services/history/releasing/plan.h"
#include "services/history/releasing/state.h"

namespace kubus::releasing {

struct Circumstances {
  std::string ns;  // of the Release
  int64_t now = 0;
  // When it was submitted, or when this process began to lead. Its time starts again then, because
  // the cluster may have been off.
  int64_t since = 0;
  bool cancelled = false;
  bool restored = false;       // the cluster was restored from a backup since it was submitted
  std::string successor = {};  // a later Release of one of its applications
  bool guard_reverts = false;
  std::string reverted_by = {};  // the Guard of a standing guard that reverts its earlier steps
};

// Returns nullopt if the next step is to run.
std::optional<Progress> decide_before_step(const Plan& plan, const Progress& progress,
                                           const Circumstances& at);

// What the subject of a step that waits has shown.
struct Sight {
  enum class State : uint8_t {
    kReached,
    kWorking,  // a snapshot is being taken, or a Job runs
    kWaiting,
    kFailed
  };
  State state = State::kWaiting;
  std::string why = {};       // it has failed
  std::string snapshot = {};  // that has been taken
};
Progress decide_after_sight(const Plan& plan, const Progress& progress, const Sight& sight,
                            const Circumstances& at);

// Returns the progress that holds if the next step succeeds.
Progress after_step(const Plan& plan, const Progress& progress, const Circumstances& at);
// For an error of the next step's request. Returns nullopt if that is to be repeated.
std::optional<Progress> decide_after_error(const Plan& plan, const Progress& progress,
                                           const Error& error, const Circumstances& at);

// For the phase Watching. `state`: of its Guard; "" if that was deleted.
Progress decide_by_guard(const Progress& progress, std::string_view state, int64_t now);

Progress failing(const Progress& progress, Reason reason, std::string message, int64_t now);

}  // namespace kubus::releasing
