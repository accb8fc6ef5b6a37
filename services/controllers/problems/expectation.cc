#include "services/controllers/problems/expectation.h"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <string_view>

namespace kubus::controllers::problems {
namespace {

using diagnosis::Reason;
using Stage = PodCourse::Stage;

// A start that never ends looks like a slow one. These limits let the alarm come within two minutes
// if visitors lose something, and within five otherwise.
constexpr int64_t kSlowStart = 100, kHarmlessSlowStart = 240;
// For an object that the same command creates or deletes a little later.
constexpr int64_t kCompanion = 50;
constexpr int64_t kLongest = 600;
// Clients notice within this time that a program is gone, and its next step follows within kStep.
constexpr int64_t kEcho = 30, kStep = 15;

bool is_one_of(Reason reason, std::initializer_list<Reason> reasons) {
  return std::ranges::count(reasons, reason) > 0;
}

// Whether the absence of another program can cause it.
bool is_symptom(Reason reason) {
  using enum Reason;
  return is_one_of(reason,
                   {kCrashing, kRestarted, kProbeFailing, kPodFailed, kNoBackends, kRequestsFailing,
                    kPagesMissing, kRequestsSlow, kCallsFailing, kNotReady});
}

// A fault that begins well after the machine's return has another cause.
int64_t end_of_shutdown(const std::optional<nodes::Absence>& shutdown, int64_t start) {
  if (!shutdown || (shutdown->to && start > *shutdown->to + 2 * kEcho)) return 0;
  return std::max(shutdown->from + kLongest, shutdown->to ? *shutdown->to + kHarmlessSlowStart : 0);
}

class Expectation {
 public:
  Expectation(const diagnosis::Finding& finding, const Surroundings& surroundings, int64_t now)
      : reason_(finding.reason), start_(finding.start), around_(surroundings), now_(now) {}

  int64_t until(const std::vector<PodCourse>& pods) const {
    return std::max({by_shutdowns(), by_own_start(), by_companions(),
                     is_symptom(reason_) ? by_neighbours(pods) : 0});
  }

 private:
  bool is_new() const { return start_ < around_.created + kEcho; }

  int64_t by_any_shutdown(int64_t start) const {
    int64_t out = 0;
    for (const auto& shutdown : around_.shutdowns)
      out = std::max(out, end_of_shutdown(shutdown, start));
    return out;
  }

  int64_t by_shutdowns() const {
    using enum Reason;
    const bool is_of_node = !around_.witness && is_one_of(reason_, {kNodeLost, kNodeNotReady});
    const bool lacks_node =
        around_.has_overdue_run ||
        is_one_of(reason_, {kUnschedulable, kVolumeMissing, kStandbyAtRisk, kFailoverNeeded});
    return std::max(is_of_node || lacks_node ? by_any_shutdown(start_) : 0,
                    around_.witness ? end_of_shutdown(around_.witness->shutdown, start_) : 0);
  }

  int64_t by_own_start() const {
    using enum Reason;
    if (!around_.witness || around_.witness->stage != Stage::kStarting) return 0;
    const int64_t began = around_.witness->began;
    if (is_one_of(reason_, {kConfigMissing, kVolumeMissing, kUnschedulable, kCannotStart}))
      return began + kCompanion;
    const bool has_never_served = began < around_.created + kEcho;
    if (reason_ != kProbeFailing) return 0;
    return began + (around_.is_critical && !has_never_served ? kSlowStart : kHarmlessSlowStart);
  }

  int64_t by_companions() const {
    using enum Reason;
    if (around_.has_stopped_backends) return start_ + kLongest;
    // The workload may need several tries after its own cause has gone.
    if (around_.has_expected_outage) return while_it_lasts();
    if (reason_ == kNotReady && is_new()) return start_ + kHarmlessSlowStart;
    if (reason_ == kNoBackends && around_.awaits_release) return while_it_lasts();
    const bool lacks_companion = reason_ == kNoBackends ||

                                 (is_new() && is_one_of(reason_, {kNotServed, kVolumeMissing}));
    return lacks_companion ? start_ + kCompanion : 0;
  }

  int64_t while_it_lasts() const {
    return std::clamp(now_ + kStep, start_ + kSlowStart, start_ + kLongest);
  }

  // A workload that a command has taken out of service may be one that the subject needs.
  int64_t by_neighbours(const std::vector<PodCourse>& pods) const {
    std::set<std::string_view> steady{around_.subject};
    for (const PodCourse& pod : pods) {
      const bool is_ready = pod.stage == Stage::kStarted || pod.stage == Stage::kServing;
      if (is_ready && pod.changed < start_ - kEcho && end_of_shutdown(pod.shutdown, start_) == 0)
        steady.insert(pod.workload);
    }
    int64_t out = 0;
    for (const PodCourse& pod : pods) {
      // A later command can't have caused the finding.
      if (steady.contains(pod.workload) ||
          (pod.began > start_ + kCompanion && !pod.shutdown && by_any_shutdown(start_) == 0))
        continue;
      out = std::max({out, end_of_shutdown(pod.shutdown, start_), by_neighbour(pod)});
    }
    return out;
  }

  int64_t by_neighbour(const PodCourse& pod) const {
    switch (pod.stage) {
      case Stage::kStarting:
        if (pod.reason == Reason::kUnschedulable && by_any_shutdown(pod.began) > now_)
          return by_any_shutdown(pod.began);
        if (now_ >= pod.began + (pod.reason ? kHarmlessSlowStart : kLongest)) return 0;
        // A subject that has worked before has visitors who lose something.
        return is_new() ? while_it_lasts() : start_ + kSlowStart;
      case Stage::kStarted:
        return after_return(pod.changed);
      case Stage::kLeaving:
        return pod.reason ? 0 : while_it_lasts();
      case Stage::kStopped:
        return pod.changed >= start_ - kEcho ? start_ + kSlowStart : 0;
      case Stage::kServing:
      case Stage::kFailing:
        break;
    }
    return 0;
  }

  // The pauses between a program's tries double, so its next try is at most as far away as its
  // first. That try then gets the time of a start.
  int64_t after_return(int64_t returned) const {
    constexpr int64_t kMaxPause = 300;
    const int64_t pause = std::clamp<int64_t>(returned - start_, 0, kMaxPause);
    const int64_t next_try = returned + (reason_ == Reason::kCrashing ? pause : 0) + kStep;
    const int64_t trying_since = around_.witness ? around_.witness->running_since : 0;
    const bool tries = trying_since >= returned - kStep && trying_since <= next_try;
    const int64_t out = tries ? std::max(next_try, trying_since + kSlowStart) : next_try;
    return std::clamp(out, start_ + kSlowStart, start_ + kLongest);
  }

  Reason reason_;
  int64_t start_;
  const Surroundings& around_;
  int64_t now_;
};

}  // namespace

int64_t expected_until(const diagnosis::Finding& finding, const Surroundings& surroundings,
                       const std::vector<PodCourse>& pods, int64_t now) {
  return Expectation(finding, surroundings, now).until(pods);
}

}  // namespace kubus::controllers::problems
