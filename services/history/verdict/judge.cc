#include "services/history/verdict/judge.h"

#include <fmt/format.h>

#include <algorithm>

#include "services/history/diagnosis/diagnose.h"
#include "services/history/verdict/compared_requests.h"
#include "services/history/verdict/wording.h"

namespace kubus::verdict {
namespace {

using diagnosis::Finding;
using diagnosis::Reason;

// How long a finding must last in which nothing moves. A kubelet tries a pull again after 10 s, and
// in a minute it has started a crashing container four times.
constexpr int64_t kFlickerSeconds = 10, kPullSeconds = 12, kLastingSeconds = 60;

constexpr const char* kKeepsOldPods = "keeps its old Pods, by a pause or OnDelete";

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

bool is_as_before(const Subject& subject, const Finding& finding) {
  const std::optional<Finding>& former = subject.before.finding;
  return former &&
         (former->reason == finding.reason ||
          (restarts(former->reason) && restarts(finding.reason))) &&
         subject.now.serving >= std::min(subject.before.serving, subject.now.wanted);
}

class ObjectJudge {
 public:
  ObjectJudge(const Facts& facts, const ObjectKey& key)
      : facts_(facts), key_(key), it_(facts.subjects.at(key)), finding_(finding_of(it_)) {}

  Verdict run() const {
    if (!it_.now.object) return {};
    if (it_.undone) return {Outcome::kUnproven, key_, "", "is back at its earlier template"};
    bool under_way = it_.rolls && it_.finished_at == 0;
    // Pods can finish a rollout and then fail. That is never good, even if it was no better before.
    bool collapsed = is_down() && !it_.now.untried;
    if (finding_ != nullptr && (under_way || collapsed || (is_worse(it_) && !began_earlier())))
      return failure();
    if (!under_way) return it_.rolls && facts_.time_is_over ? proof() : Verdict();
    if (!facts_.time_is_over || facts_.now < start_or(it_.advanced_at) + it_.now.deadline_seconds)
      return waiting();
    return {Outcome::kBad, key_, "RolloutStuck", "has passed its progress deadline"};
  }

 private:
  int64_t start_or(int64_t time) const {
    return std::max({facts_.changed_at, it_.resumed ? facts_.resumed_at : 0, time});
  }

  bool is_down() const { return it_.rolls && it_.now.wanted > 0 && it_.now.serving == 0; }

  // These findings appear minutes after their start. The start of others can be any earlier change.
  bool began_earlier() const {
    using enum Reason;
    Reason reason = finding_->reason;
    return (reason == kInitWaiting || reason == kScalingLimited || reason == kScalingFailed) &&
           finding_->start < facts_.changed_at;
  }

  // A rollout that finishes late must still be watched, and its Pods must serve at the end.
  Verdict proof() const {
    constexpr int64_t kProofSeconds = 20;
    int64_t least = std::min(kProofSeconds, facts_.over_at - facts_.changed_at - 1);
    if (can_restart(*key_.kind) && it_.finished_at > facts_.changed_at + 1 &&
        facts_.now < it_.finished_at + least)
      return {Outcome::kWaiting, key_, "", "has only just rolled out"};
    bool waits = facts_.now < facts_.over_at + it_.now.deadline_seconds;
    Outcome doubt = waits ? Outcome::kWaiting : Outcome::kUnproven;
    // One end of a container is no Problem yet, but may be the first of a loop.
    auto is_shaky = [&](const PodFacts& pod) {
      return it_.new_pods.contains(pod.name) && pod.phase != PodFacts::Phase::kEnding &&
             pod.ended_at > it_.finished_at &&
             (facts_.now < pod.stable_at || pod.phase != PodFacts::Phase::kWorking);
    };
    if (std::ranges::any_of(it_.now.pods, is_shaky))
      return {doubt, key_, "", "has a new Pod that has restarted"};
    if (it_.now.serving < std::min(it_.before.serving, it_.now.wanted))
      return {doubt, key_, "", "has fewer serving Pods than before"};
    // No rollout is coming that could repair these Pods. One that crashes can serve for moments.
    if (it_.now.untried && finding_ != nullptr && (is_down() || restarts(finding_->reason))) {
      std::string reason(diagnosis::name_of(finding_->reason));
      return {Outcome::kUnproven, key_, reason,
              fmt::format("still has the Problem {}, and {}", reason, kKeepsOldPods)};
    }
    bool created_paused = it_.now.untried && it_.now.pods.empty();
    if (is_down() && !created_paused) return {doubt, key_, "", "has no serving Pod"};
    return {};
  }

  Verdict waiting() const {
    if (finding_ == nullptr) return {Outcome::kWaiting, key_, "", "is still rolling out"};
    std::string reason(diagnosis::name_of(finding_->reason));
    return {Outcome::kWaiting, key_, reason, fmt::format("may still recover from {}", reason)};
  }

  Verdict failure() const {
    std::string reason(diagnosis::name_of(finding_->reason));
    const char* ground = ground_of_failure();
    if (ground == nullptr) return waiting();
    // A revert brings back neither room nor a Pod that never served, and without another template
    // it replaces no Pod.
    bool same_template = !it_.watched.gets_new_pods && it_.version.empty();
    bool futile = it_.before.serving == 0 ? !it_.served_earlier : same_template;
    if (!facts_.follows_bad && is_as_before(it_, *finding_) &&
        (futile || lacks_room(finding_->reason)))
      return {Outcome::kUnproven, key_, reason,
              fmt::format("has the Problem {} as before", reason)};
    return {Outcome::kBad, key_, reason, fmt::format("got the Problem {}, and {}", reason, ground)};
  }

  // Returns why the finding is final; null: it may still pass.
  const char* ground_of_failure() const {
    Reason reason = finding_->reason;
    int64_t since = std::max(start_or(finding_->start), helped_until());
    if (it_.rebooted_at != 0) since = std::max(since, it_.rebooted_at + kRebootSeconds);
    int64_t own_move = it_.finished_at == 0 ? it_.moved_at : it_.grew_at;
    int64_t lasted = facts_.now - since, quiet = facts_.now - std::max(since, own_move);
    bool flickers = reason == Reason::kProbeFailing && lasted < kFlickerSeconds;
    if (it_.now.serving < std::min(it_.now.least, it_.before.serving) && lasted >= 0 && !flickers &&
        !it_.resumed)
      return "fewer Pods serve than its strategy allows";
    // Other Pods of the rollout can only give a new Pod room.
    bool on_its_own = !lacks_room(reason) && finding_->pod &&
                      it_.new_pods.contains(std::string(finding_->pod.name()));
    if (is_certain() &&
        (on_its_own ? lasted : quiet) >= (reason == Reason::kImageUnavailable ? kPullSeconds : 0))
      return "only another change could end it";
    bool outage = it_.now.serving == 0 && it_.before.serving > 0;
    if (!may_await_operator() && quiet >= kLastingSeconds && (facts_.time_is_over || outage))
      return outage ? "no Pod serves" : "it has lasted";
    bool overdue = facts_.time_is_over && it_.finished_at == 0 &&
                   facts_.now >= start_or(it_.advanced_at) + it_.now.deadline_seconds;
    if (it_.rolls && overdue) return "its rollout has passed its progress deadline";
    return facts_.time_is_over && quiet >= kUsualDeadlineSeconds ? "it has lasted" : nullptr;
  }

  // Whether the change has custom objects or Jobs, whose programs can create what is missing.
  bool has_makers() const {
    return std::ranges::any_of(facts_.written, [](const ObjectKey& key) {
      return diagnosis::is_custom(*key.kind) || key.kind->builtin_resource() == "jobs";
    });
  }

  bool may_await_operator() const {
    if (finding_->reason == Reason::kNotReady) return true;
    const std::optional<ObjectKey>& missing = finding_->missing;
    if (!missing || facts_.written.contains(*missing)) return false;
    return has_makers() ||
           (missing->kind->builtin_resource() == "secrets" && finding_->missing_key.empty());
  }

  // Whether time alone can't end the finding.
  bool is_certain() const {
    using enum Reason;
    switch (finding_->reason) {
      case kConfigMissing:
      case kVolumeMissing:
        return finding_->missing && !may_await_operator();
      case kNoBackends:
      case kNotServed:
        return it_.before.object && !may_await_operator();
      case kImageUnavailable:
      case kUnschedulable:
      case kQuotaExceeded:
      case kPodsRefused:
      case kJobFailed:
      case kSettingRefused:
      case kCertificateExpired:
        return true;
      default:
        return false;
    }
  }

  // Returns until when the finding can follow from the rest of the change: from other rollouts that
  // hold room, or from a backend that didn't serve yet.
  int64_t helped_until() const {
    int64_t out = 0;
    for (const auto& [key, other] : facts_.subjects) {
      if (key == key_ || finding_->reason == Reason::kImageUnavailable) continue;
      bool job = key.kind->builtin_resource() == "jobs" && other.watched.changed;
      bool was_absent =
          job || (other.rolls && std::min(other.before.serving, other.now.least) == 0);
      // Only operators and Jobs create objects.
      if (finding_->missing && can_restart(*key.kind)) continue;
      if (lacks_room(finding_->reason)) {
        out = std::max(out, other.moved_at);
      } else if (was_absent && other.moved_at != 0) {
        // The pause before a container's next start is about as long as it has been crashing.
        out =
            std::max(out, other.moved_at + (other.moved_at - facts_.changed_at) + kFlickerSeconds);
      }
    }
    return std::min(out, facts_.changed_at + kUsualDeadlineSeconds);
  }

  const Facts& facts_;
  const ObjectKey& key_;
  const Subject& it_;
  const Finding* finding_;
};

}  // namespace

bool is_worse(const Subject& subject) {
  const Finding* finding = finding_of(subject);
  return finding != nullptr && !is_as_before(subject, *finding);
}

Verdict judge(const Facts& facts) {
  uint64_t judged = 0;
  std::vector<Verdict> all = judge_requests(facts, &judged);
  for (const auto& [key, subject] : facts.subjects) {
    all.push_back(ObjectJudge(facts, key).run());
    if (can_restart(*key.kind)) all.back().workloads = {key};
    const Finding* finding = finding_of(subject);
    all.back().of_other_pods = finding != nullptr && finding->pod &&
                               !subject.new_pods.contains(std::string(finding->pod.name()));
  }
  for (Verdict& one : all) {
    // The failures of Pods whose template is gone are no reason for another rollback.
    auto is_undone = [&](const ObjectKey& key) { return facts.subjects.at(key).undone; };
    if (one.outcome == Outcome::kBad && !one.workloads.empty() &&
        std::ranges::all_of(one.workloads, is_undone))
      one = {};
    if (one.outcome > Outcome::kWaiting && facts.excused.contains(*one.subject))
      one.outcome = Outcome::kOtherCause;
  }
  // What is still open may yet turn out bad, and what looks wrong may pass until then.
  auto weight = [](const Verdict& one) {
    return std::tuple(one.outcome == Outcome::kBad, one.outcome == Outcome::kWaiting, one.outcome);
  };
  Verdict out = all.empty() ? Verdict() : *std::ranges::max_element(all, {}, weight);
  if (!facts.time_is_over && out.outcome != Outcome::kBad && out.outcome != Outcome::kWaiting)
    out = {Outcome::kWaiting};
  out.untried = std::ranges::any_of(facts.subjects, [](const auto& entry) {
    return entry.second.rolls && entry.second.now.untried;
  });
  out.requests = judged;
  return out;
}

std::string to_text(const Verdict& verdict, std::string_view name) {
  if (verdict.outcome == Outcome::kOtherCause)
    return fmt::format("{} has a fault with another cause ({})", name, verdict.reason);
  if (verdict.subject) return fmt::format("{} {}", name, verdict.predicate);
  if (verdict.outcome == Outcome::kWaiting) return "its time isn't over";
  std::string rollouts =
      verdict.untried ? fmt::format("a workload {}", kKeepsOldPods) : kRolloutsFinished;
  if (verdict.requests == 0)
    return fmt::format("{}, and nothing is worse. No request was counted, so the Pods have decided",
                       rollouts);
  return fmt::format("{}, nothing is worse, and {} request{} {}{}", rollouts, verdict.requests,
                     verdict.requests == 1 ? " shows" : "s show", kNoRiseOfFailures,
                     verdict.predicate);
}

}  // namespace kubus::verdict
