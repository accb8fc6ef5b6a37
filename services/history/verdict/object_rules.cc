#include "services/history/verdict/object_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <span>

#include "schemas/lib/base/duration.h"
#include "services/history/diagnosis/diagnose.h"

namespace kubus::verdict {
namespace {

using diagnosis::Finding;
using diagnosis::Reason;
using releases::kUsualDeadlineSeconds;
using releases::PodFacts;

// How long a finding must last in which nothing moves. A kubelet tries a pull again after 10 s, and
// in a minute it has started a crashing container four times.
constexpr int64_t kFlickerSeconds = 10, kPullSeconds = 12, kLastingSeconds = 60;

bool restarts(Reason reason) {
  return diagnosis::is_restart_reason(diagnosis::name_of(reason));
}

bool lacks_room(Reason reason) {
  return reason == Reason::kUnschedulable || reason == Reason::kQuotaExceeded;
}

// Returns the subject's finding if the change can have such an effect on it.
const Finding* finding_of(const Subject& subject) {
  const std::optional<Finding>& found = subject.now.finding;
  bool counts =
      found && (subject.watched.any_reason || subject.watched.reasons.contains(found->reason));
  return counts ? &*found : nullptr;
}

// Whoever retries with a doubling pause waits about as long again as the obstacle has lasted.
int64_t next_retry(const Facts& facts, int64_t obstacle_until) {
  return obstacle_until + (obstacle_until - facts.changed_at) + kFlickerSeconds;
}

class ObjectCase {
 public:
  ObjectCase(const Facts& facts, const ObjectKey& key)
      : facts_(facts),
        key_(key),
        it_(facts.subjects.at(key)),
        rollout_(it_.rollout),
        finding_(finding_of(it_)) {}

  Verdict run() const {
    using enum Outcome;
    using Row = Rule<ObjectCase>;
    static constexpr std::array kWithFault{
        Row{"TooFewPods", kBad, &ObjectCase::has_too_few_pods,
            "got the Problem {}, and fewer Pods serve than its strategy allows"},
        Row{"CannotWork", kBad, &ObjectCase::cannot_work,
            "got the Problem {}, and only another change could end it"},
        Row{"Outage", kBad, &ObjectCase::has_outage, "got the Problem {}, and no Pod serves"},
        Row{"CrashLoop", kBad, &ObjectCase::keeps_crashing,
            "got the Problem {}, and a new Pod has ended at least three times"},
        Row{"LastingProblem", kBad, &ObjectCase::has_lasting_problem,
            "got the Problem {}, and it has lasted for over a minute"},
        Row{"Deadline", kBad, &ObjectCase::is_overdue,
            "got the Problem {}, and its rollout has passed its progress deadline"},
        Row{"MayRecover", kWaiting, &ObjectCase::has_fault, "may still recover from {}"}};
    static constexpr std::array kWithoutFault{
        Row{"Undone", kUnproven, &ObjectCase::is_undone, "is back at its earlier template"},
        Row{"Deadline", kBad, &ObjectCase::is_overdue, "has passed its progress deadline"},
        Row{"RollingOut", kWaiting, &ObjectCase::is_under_way, "is still rolling out"},
        Row{"JobRuns", kWaiting, &ObjectCase::is_awaited_job,
            "hasn't finished; --job-wait limits this wait to {1}"},
        Row{"", kGood, &ObjectCase::needs_no_proof},
        Row{"JustRolledOut", kWaiting, &ObjectCase::has_just_finished, "has only just rolled out"},
        Row{"Restarted", kWaiting, &ObjectCase::has_shaky_pod, "has a new Pod that has restarted"},
        Row{"FewerPods", kWaiting, &ObjectCase::has_lost_pods,
            "has fewer serving Pods than before"},
        Row{"OldPodsFail", kUnproven, &ObjectCase::keeps_failing_pods,
            "still has the Problem {}, and keeps its old Pods, by a pause or OnDelete"},
        Row{"NoPod", kWaiting, &ObjectCase::lacks_pod, "has no serving Pod"}};
    if (!has_fault()) {
      Verdict out = first_of(kWithoutFault);
      if (out.outcome == kBad) out.reason = "RolloutStuck";
      if (out.outcome == kWaiting && has_waited_in_vain()) out.outcome = kUnproven;
      return out;
    }
    Verdict out = first_of(kWithFault);
    if (out.outcome != kBad || !is_revert_futile()) return out;
    return verdict_of({"FailedBefore", kUnproven, nullptr, "has the Problem {} as before"});
  }

 private:
  Verdict first_of(std::span<const Rule<ObjectCase>> rules) const {
    for (const auto& rule : rules) {
      if ((this->*rule.applies)()) return verdict_of(rule);
    }
    return {};
  }

  Verdict verdict_of(const Rule<ObjectCase>& rule) const {
    if (rule.outcome == Outcome::kGood) return {};
    Verdict out{rule.outcome, rule.name, key_};
    if (finding_ != nullptr) out.reason = diagnosis::name_of(finding_->reason);
    out.predicate = fmt::format(fmt::runtime(rule.predicate), out.reason,
                                duration_text(std::chrono::seconds(facts_.job_wait_seconds)));
    if (can_restart(*key_.kind)) out.workloads = {key_};
    out.of_other_pods = finding_ != nullptr && finding_->pod && !is_about_new_pod();
    return out;
  }

  // ---- the conditions of the rules, in their order ----

  bool has_fault() const {
    if (finding_ == nullptr || is_undone()) return false;
    // Pods can finish a rollout and then fail. That is never good, even if it was no better before.
    if (is_under_way() || (is_down() && !it_.now.progress.waits_for_person())) return true;
    // These findings appear minutes after their start. That of others can be any earlier change.
    using enum Reason;
    const Reason reason = finding_->reason;
    const bool is_late =
        reason == kInitWaiting || reason == kScalingLimited || reason == kScalingFailed;
    return is_worse(it_) && (!is_late || finding_->start >= facts_.changed_at);
  }

  bool has_too_few_pods() const {
    const int64_t patience = finding_->reason == Reason::kProbeFailing ? kFlickerSeconds : 0;
    return it_.now.serving < std::min(it_.now.progress.min_available, it_.before.serving) &&
           unexcused_seconds() >= patience && !it_.tenure.resumed;
  }

  bool cannot_work() const {
    // Other Pods of the rollout can only give a new Pod room.
    const bool on_its_own = !lacks_room(finding_->reason) && is_about_new_pod();
    const int64_t lasted = on_its_own ? unexcused_seconds() : stalled_seconds();
    using enum Reason;
    switch (finding_->reason) {
      case kConfigMissing:
      case kVolumeMissing:
        return lasted >= 0 && finding_->missing && !may_await_operator();
      case kNoBackends:
      case kNotServed:
        return lasted >= 0 && it_.before.object && !may_await_operator();
      case kImageUnavailable:
        return lasted >= kPullSeconds;
      case kUnschedulable:
      case kQuotaExceeded:
      case kPodsRefused:
      case kJobFailed:
      case kSettingRefused:
      case kCertificateExpired:
        return lasted >= 0;
      default:
        return false;
    }
  }

  bool has_outage() const {
    return it_.now.serving == 0 && it_.before.serving > 0 && !may_await_operator() &&
           stalled_seconds() >= kLastingSeconds;
  }

  bool keeps_crashing() const {
    constexpr int64_t kMinCrashes = 3, kMinSeconds = 30;
    auto loops = [&](const PodFacts& pod) {
      return pod.crashes >= kMinCrashes && !pod.runs_again && rollout_.has_brought(pod.uid);
    };
    return facts_.time_is_over && facts_.now >= rollout_.started_at + kMinSeconds &&
           unexcused_seconds() >= 0 && std::ranges::any_of(it_.now.pods, loops);
  }

  bool has_lasting_problem() const {
    const int64_t patience = may_await_operator() ? kUsualDeadlineSeconds : kLastingSeconds;
    return facts_.time_is_over && stalled_seconds() >= patience;
  }

  bool is_overdue() const {
    const int64_t advanced = std::max({rollout_.advanced_at, it_.held_at, facts_.leading_since});
    return facts_.time_is_over && is_under_way() &&
           facts_.now >= advanced + it_.now.deadline_seconds;
  }

  // A revert brings back neither room nor a Pod that never served, and without another template it
  // replaces no Pod.
  bool is_revert_futile() const {
    if (restarts(finding_->reason) && replaces_crashing_release(facts_, it_)) return true;
    if (facts_.follows_bad || is_worse(it_)) return false;
    if (lacks_room(finding_->reason)) return true;
    if (it_.before.serving == 0) return !it_.served_earlier;
    return !it_.watched.gets_new_pods && rollout_.effect != releases::Rollout::Effect::kNewPods;
  }

  bool is_undone() const { return rollout_.effect == releases::Rollout::Effect::kUndone; }
  bool is_under_way() const { return rollout_.is_under_way(); }
  bool is_awaited_job() const {
    return !rollout_.rolls() && rollout_.busy_until != 0 && !it_.now.finished &&
           facts_.now < facts_.changed_at + facts_.job_wait_seconds;
  }
  bool needs_no_proof() const { return !rollout_.rolls() || !facts_.time_is_over; }

  bool has_just_finished() const {
    constexpr int64_t kProofSeconds = 20;
    const int64_t least = std::min(kProofSeconds, facts_.over_at - facts_.changed_at - 1);
    const bool is_replaced = it_.tenure.taken && !it_.tenure.returned;
    return can_restart(*key_.kind) && !is_replaced &&
           rollout_.finished_at > facts_.changed_at + 1 &&
           facts_.now < rollout_.finished_at + least;
  }

  // One end of a container is no Problem yet, but may be the first of a loop.
  bool has_shaky_pod() const {
    return std::ranges::any_of(it_.now.pods, [&](const PodFacts& pod) {
      return pod.phase != PodFacts::Phase::kEnding && pod.ended_at >= rollout_.finished_at &&
             (facts_.now < pod.stable_at || pod.phase != PodFacts::Phase::kWorking) &&
             rollout_.has_brought(pod.uid);
    });
  }

  bool has_lost_pods() const {
    return it_.now.serving < std::min(it_.before.serving, it_.now.progress.wanted);
  }

  // No rollout is coming that could repair these Pods. One that crashes can serve for moments.
  bool keeps_failing_pods() const {
    return it_.now.progress.waits_for_person() && finding_ != nullptr &&
           (is_down() || restarts(finding_->reason));
  }

  bool lacks_pod() const {
    const bool was_created_paused = it_.now.progress.waits_for_person() && it_.now.pods.empty();
    return is_down() && !was_created_paused;
  }

  bool has_waited_in_vain() const {
    return !needs_no_proof() && !is_under_way() && !has_just_finished() &&
           facts_.now >= facts_.over_at + it_.now.deadline_seconds;
  }

  // ---- what the conditions share ----

  bool is_down() const {
    return rollout_.rolls() && it_.now.progress.wanted > 0 && it_.now.serving == 0;
  }
  bool is_about_new_pod() const {
    return finding_->pod && rollout_.has_brought(finding_->pod.uid());
  }

  // The programs of custom objects and Jobs can create what is missing.
  bool may_await_operator() const {
    if (finding_->reason == Reason::kNotReady) return true;
    const std::optional<ObjectKey>& missing = finding_->missing;
    if (!missing || facts_.written.contains(*missing)) return false;
    auto is_maker = [](const ObjectKey& key) {
      return diagnosis::is_custom(*key.kind) || key.kind->builtin_resource() == "jobs";
    };
    return std::ranges::any_of(facts_.written, is_maker) ||
           (missing->kind->builtin_resource() == "secrets" && finding_->missing_key.empty());
  }

  // A Pod that was created later is no part of the rollout.
  int64_t rollout_end() const { return std::max(facts_.changed_at, rollout_.finished_at); }

  // Returns when a machine last started one of the Pods again; 0: never.
  int64_t rebooted_at() const {
    int64_t out = 0;
    for (const PodFacts& pod : it_.now.pods) {
      // Only a reboot gives a new sandbox to a Pod that has run before.
      const bool has_run =
          !is_under_way() && pod.created <= rollout_end() && pod.sandbox_at > rollout_end();
      const bool was_off = facts_.leading_since > std::max(facts_.changed_at, pod.created) &&
                           pod.sandbox_at >= facts_.leading_since - 1;
      // The clock has been set back since, and the pause after that "reboot" could last for days.
      const bool lies_ahead = pod.sandbox_at > facts_.now + kRebootSeconds;
      if ((has_run || was_off) && !lies_ahead) out = std::max(out, pod.sandbox_at);
    }
    return out;
  }

  // Returns until when the finding can follow from the rest of the change.
  int64_t excused_until() const {
    if (finding_->reason == Reason::kImageUnavailable) return 0;
    std::set<ObjectKey> no_backends{key_};
    int64_t room_held = facts_.leading_since > facts_.changed_at ? facts_.leading_since : 0;
    for (const auto& [key, other] : facts_.subjects) {
      room_held = std::max(room_held, other.rollout.busy_until);
      // Only operators and Jobs create objects.
      if (finding_->missing && can_restart(*key.kind)) no_backends.insert(key);
    }
    if (!lacks_room(finding_->reason)) return awaits_backend_until(facts_, no_backends);
    // The scheduler notices free room at once, but a controller only tries again.
    if (finding_->reason == Reason::kQuotaExceeded) room_held = next_retry(facts_, room_held);
    return std::min(room_held,
                    std::max(facts_.changed_at, rollout_.advanced_at) + kUsualDeadlineSeconds);
  }

  // Returns how long the finding has had no other explanation. Negative: it still has one.
  int64_t unexcused_seconds() const {
    return facts_.now - std::max({rollout_.started_at, finding_->start, excused_until(),
                                  rebooted_at() + kRebootSeconds});
  }

  // The same, but Pods of the workload that start or end are an explanation too.
  int64_t stalled_seconds() const {
    int64_t moved = is_under_way() ? rollout_.busy_until : 0;
    for (const releases::PodLife& pod : rollout_.pods) {
      if (pod.last.created > rollout_end())
        moved = std::max(moved,
                         std::min(pod.starting_until, pod.last.created + it_.now.deadline_seconds));
    }
    return std::min(unexcused_seconds(), facts_.now - moved);
  }

  const Facts& facts_;
  const ObjectKey& key_;
  const Subject& it_;
  const releases::Rollout& rollout_;
  const Finding* finding_;
};

}  // namespace

Verdict judge_object(const Facts& facts, const ObjectKey& key) {
  if (!facts.subjects.at(key).now.object) return {};
  return ObjectCase(facts, key).run();
}

bool is_worse(const Subject& subject) {
  const Finding* finding = finding_of(subject);
  const std::optional<Finding>& former = subject.before.finding;
  if (finding == nullptr || !former) return finding != nullptr;
  const bool is_alike =
      former->reason == finding->reason || (restarts(former->reason) && restarts(finding->reason));
  return !is_alike ||
         subject.now.serving < std::min(subject.before.serving, subject.now.progress.wanted);
}

int64_t awaits_backend_until(const Facts& facts, const std::set<ObjectKey>& callers) {
  int64_t absent_until = 0, last_crash = 0, longest = 0;
  for (const auto& [key, one] : facts.subjects) {
    const int64_t patience =
        key.kind->builtin_resource() == "jobs" ? facts.job_wait_seconds : kUsualDeadlineSeconds;
    if (!callers.contains(key) && one.rollout.busy_until != 0 &&
        std::min(one.before.serving, one.now.progress.min_available) == 0) {
      absent_until = std::max(absent_until, one.rollout.busy_until);
      longest = std::max(longest, patience);
    }
    for (const PodFacts& pod : one.now.pods) {
      if (pod.phase == PodFacts::Phase::kFailing) last_crash = std::max(last_crash, pod.ended_at);
    }
  }
  if (absent_until == 0) return 0;
  int64_t until = next_retry(facts, absent_until);
  // No container has crashed since the backend came.
  if (last_crash != 0 && last_crash <= absent_until) until = std::max(until, facts.now + 1);
  return std::min(until, facts.changed_at + longest);
}

bool replaces_crashing_release(const Facts& facts, const Subject& subject) {
  return subject.before.finding && restarts(subject.before.finding->reason) &&
         !subject.rollout.former_template_worked && !subject.served_earlier && !facts.follows_bad;
}

}  // namespace kubus::verdict
