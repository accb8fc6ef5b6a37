#include "services/history/releasing/decide.h"

#include <algorithm>
#include <span>

#include "services/common/kinds/guards/guards.h"
#include "services/history/releasing/text.h"

namespace kubus::releasing {
namespace {

// A healthy dependency is usually ready sooner, and a repair shouldn't wait much longer.
constexpr int64_t kYieldSeconds = 10;
constexpr int64_t kMaxSnapshotSeconds = 60;

Progress entering(Progress progress, Phase phase, std::string message, int64_t now) {
  progress.phase = phase;
  progress.message = std::move(message);
  progress.waiting_since = 0;
  progress.yields = false;
  if (progress.has_ended()) progress.end_time = now;
  return progress;
}

Progress after_last_step(const Progress& progress, int64_t now) {
  const std::string last = progress.message.empty() ? "" : progress.message + ", and ";
  if (progress.guard.empty())
    return entering(progress, Phase::kCompleted, last + "its steps are done", now);
  return entering(progress, Phase::kWatching, last + "guard/" + progress.guard + " takes over",
                  now);
}

bool is_late(const Plan& plan, const Circumstances& at) {
  return plan.timeout_seconds > 0 && at.now - at.since > plan.timeout_seconds;
}

}  // namespace

Progress failing(const Progress& progress, Reason reason, std::string message, int64_t now) {
  Progress out = entering(progress, Phase::kFailed, std::move(message), now);
  out.reason = reason;
  return out;
}

std::optional<Progress> decide_before_step(const Plan& plan, const Progress& progress,
                                           const Circumstances& at) {
  if (progress.done >= plan.steps.size()) return after_last_step(progress, at.now);
  const std::string when = text::steps_done(progress.done, plan.steps.size());
  // The undone revisions may have started a Job, whose work on outside data wasn't undone.
  if (at.restored)
    return failing(progress, Reason::kRestored, "the cluster was restored " + when, at.now);
  if (at.cancelled)
    return entering(progress, Phase::kCancelled, "it was cancelled " + when, at.now);
  if (at.guard_reverts)
    return entering(progress, Phase::kWatching, "its Guard reverts the changes " + when, at.now);
  if (!at.reverted_by.empty()) {
    return failing(progress, Reason::kSuperseded,
                   fmt::format("guard/{} reverts its changes {}", at.reverted_by, when), at.now);
  }
  if (at.successor.empty()) return std::nullopt;
  const auto rest = std::span(plan.steps).subspan(progress.done);
  if (std::ranges::none_of(rest, [](const auto& step) { return step->action == Action::Write; }))
    return after_last_step(entering(progress, Phase::kRunning, "", at.now), at.now);
  return failing(progress, Reason::kSuperseded,
                 fmt::format("release/{} has taken its place {}", at.successor, when), at.now);
}

Progress after_step(const Plan& plan, const Progress& progress, const Circumstances& at) {
  const Step& step = *plan.steps.at(progress.done);
  Progress out = entering(progress, Phase::kRunning, text::done(step), at.now);
  ++out.done;
  if (starts_job(step) && step.namespace_ == at.ns) out.jobs.push_back(step.name);
  if (starts_guard(step) && step.namespace_ == at.ns) out.guard = step.name;
  return out.done == plan.steps.size() ? after_last_step(out, at.now) : out;
}

Progress decide_after_sight(const Plan& plan, const Progress& progress, const Sight& sight,
                            const Circumstances& at) {
  const Step& step = *plan.steps.at(progress.done);
  const bool is_snapshot = step.action == Action::Snapshot;
  Progress out = progress;
  if (sight.state == Sight::State::kReached) {
    const bool is_new = is_snapshot && std::ranges::count(out.snapshots, sight.snapshot) == 0;
    if (is_new && step.namespace_ == at.ns) out.snapshots.push_back(sight.snapshot);
    return after_step(plan, out, at);
  }
  if (sight.state == Sight::State::kFailed) {
    return failing(out, is_snapshot ? Reason::kNoSnapshot : Reason::kNotReady,
                   text::failure(step, sight.why), at.now);
  }
  if (out.waiting_since == 0) out.waiting_since = at.now;
  const int64_t waited = at.now - std::max(out.waiting_since, at.since);
  if (is_snapshot ? waited > kMaxSnapshotSeconds : is_late(plan, at)) {
    return failing(out, is_snapshot ? Reason::kNoSnapshot : Reason::kTimedOut,
                   text::failure(step, "its time is over"), at.now);
  }
  out.message = text::waiting(step);
  // After the transaction, a repair doesn't wait at all for what the Guard is judging.
  out.yields =
      sight.state == Sight::State::kWaiting && (waited >= kYieldSeconds || !out.guard.empty());
  return out;
}

std::optional<Progress> decide_after_error(const Plan& plan, const Progress& progress,
                                           const Error& error, const Circumstances& at) {
  const Step& step = *plan.steps.at(progress.done);
  const Code code = error.code;
  if ((code == Code::kNotFound && step.may_be_gone) ||
      (code == Code::kForbidden && step.may_be_forbidden))
    return after_step(plan, progress, at);
  // The dry run has passed, so a webhook that fails is probably starting, as after a power cut.
  const bool may_pass = code == Code::kTimeout || code == Code::kUnavailable ||
                        code == Code::kTooManyRequests || code == Code::kInternal;
  constexpr int64_t kMaxRetrySeconds = 300;
  const bool has_time =
      plan.timeout_seconds > 0 ? !is_late(plan, at) : at.now - at.since <= kMaxRetrySeconds;
  if (may_pass && has_time) return std::nullopt;
  Reason reason = code == Code::kConflict ? Reason::kOutdated : Reason::kRefused;
  if (step.action == Action::Snapshot) reason = Reason::kNoSnapshot;
  return failing(progress, reason, text::failure(step, error.message), at.now);
}

Progress decide_by_guard(const Progress& progress, std::string_view state, int64_t now) {
  const std::string guard = "guard/" + progress.guard;
  if (state.empty()) return entering(progress, Phase::kCompleted, guard + " was deleted", now);
  if (state == guards::kKept)
    return entering(progress, Phase::kCompleted, guard + " has kept the changes", now);
  if (state == guards::kReverted)
    return entering(progress, Phase::kReverted, guard + " has reverted the changes", now);
  if (state != guards::kFailed) return progress;
  return failing(progress, Reason::kGuardFailed, "the changes stay without the proof of " + guard,
                 now);
}

}  // namespace kubus::releasing
