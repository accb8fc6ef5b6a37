// The findings of Pods and of the kinds that create them.
#include <algorithm>
#include <array>

#include "schemas/apps/v1/apps_generated.h"
#include "schemas/apps/v1/daemonset_generated.h"
#include "schemas/apps/v1/statefulset_generated.h"
#include "schemas/batch/v1/batch_generated.h"
#include "schemas/core/v1/replication_generated.h"
#include "schemas/lib/base/phrases.h"
#include "services/common/kinds/cron/failed_run.h"
#include "services/common/kinds/pods/replacement.h"
#include "services/common/kinds/subscriptions/problems.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::diagnosis {
namespace {

// What is said of one Pod and of several.
struct Predicate {
  std::string_view one, many;
};

Predicate predicate_of(Reason reason) {
  switch (reason) {
    case Reason::kOutOfMemory:
      return {"runs out of memory", "run out of memory"};
    case Reason::kCrashing:
      return {"crashes", "crash"};
    case Reason::kImageUnavailable:
      return {"can't get its image", "can't get their image"};
    case Reason::kConfigMissing:
      return {"lacks its configuration", "lack their configuration"};
    case Reason::kVolumeMissing:
      return {"waits for a volume", "wait for a volume"};
    case Reason::kUnschedulable:
      return {"fits on no node", "fit on no node"};
    case Reason::kNodeLost:
      return {"is on a lost node", "are on a lost node"};
    case Reason::kProbeFailing:
      return {"fails its probe", "fail their probe"};
    case Reason::kInitWaiting:
      return {"waits for an init container", "wait for an init container"};
    case Reason::kPodFailed:
      return {"has failed", "have failed"};
    case Reason::kDeletionStuck:
      return {"is stuck terminating", "are stuck terminating"};
    case Reason::kQuotaExceeded:
      return {"is refused by a quota", "are refused by a quota"};
    case Reason::kPodsRefused:
      return {"can't be created", "can't be created"};
    default:
      return {"can't start", "can't start"};
  }
}

std::string times(int count) {
  return count == 1 ? "once" : count == 2 ? "twice" : fmt::format("{} times", count);
}

// Returns how many Pods an owner should have now.
int wanted_by(const Object& owner) {
  auto replicas = [](const auto* spec) { return spec ? spec->replicas().value_or(1) : 1; };
  std::string_view kind = owner.kind().builtin_name();
  if (kind == "Deployment") return replicas(owner.as<apps::v1::Deployment>()->spec());
  if (kind == "ReplicaSet") return replicas(owner.as<apps::v1::ReplicaSet>()->spec());
  if (kind == "StatefulSet") return replicas(owner.as<apps::v1::StatefulSet>()->spec());
  if (kind == "ReplicationController")
    return replicas(owner.as<core::v1::ReplicationController>()->spec());
  if (kind == "DaemonSet") {
    const auto* status = owner.as<apps::v1::DaemonSet>()->status();
    return status ? status->desired_number_scheduled().value_or(0) : 0;
  }
  if (kind != "Job") return 1;
  const auto* job = owner.as<batch::v1::Job>();
  using batch::v1::JobSpec;
  if (get(job->spec(), &JobSpec::suspend).value_or(false)) return 0;
  int parallel = get(job->spec(), &JobSpec::parallelism).value_or(1);
  int done = get(job->status(), &batch::v1::JobStatus::succeeded).value_or(0);
  auto completions = get(job->spec(), &JobSpec::completions);
  if (!completions) return done > 0 ? 0 : parallel;
  return std::clamp(*completions - done, 0, std::max(parallel, 0));
}

template <class Holder>
std::optional<Warning> replica_failure(const Holder* status) {
  const auto* failure = condition_in(status, "ReplicaFailure", "True");
  if (!failure || text_of(failure->reason()) != "FailedCreate") return {};
  int64_t since = failure->last_transition_time().value_or(0);
  return Warning{string_of(failure->message()), since, since};
}

// Decides about the Pods of one workload. Its work is linear in the number of their owners.
class WorkloadReader {
 public:
  WorkloadReader(View& view, const Object& workload)
      : view_(view),
        workload_(workload),
        kind_(workload.kind().kind),
        wanted_(wanted_by(workload)) {
    if (kind_ == "Pod") {
      own_.add(state_of(workload, view.moment()));
      add(workload, &own_);
    } else if (kind_ == "Deployment") {
      for (const Object& set :
           view.dependents(workload, schema::builtin_kind("apps", "ReplicaSet")))
        add(set, view.pods(workload, set));
    } else {
      add(workload, view.pods(workload, workload));
    }
  }
  WorkloadReader(const WorkloadReader&) = delete;

  Verdict read() {
    if (kind_ == "Job") {
      const auto* status = workload_.as<batch::v1::Job>()->status();
      if (const auto* failed = condition_in(status, "Failed", "True")) return failed_job(*failed);
      if (condition_in(status, "Complete", "True")) return troubled(Reason::kDeletionStuck);
    }
    for (Reason reason = Reason::kOutOfMemory; reason < Reason::kPodFailed;
         reason = Reason(static_cast<int>(reason) + 1)) {
      if (Verdict found = troubled(reason)) return found;
    }
    if (Verdict found = refused()) return found;
    if (Verdict found = keeps_failing() ? troubled(Reason::kPodFailed) : std::nullopt) return found;
    if (Verdict found = troubled(Reason::kDeletionStuck); found && !is_replaced(found->pod))
      return found;
    return kind_ == "Deployment" ? stuck_rollout() : std::nullopt;
  }

  Verdict single_crashes() const {
    const PodState* latest = nullptr;
    size_t count = 0;
    for (const Part& part : parts_) {
      if (!part.pods) continue;
      count += part.pods->crashed.size();
      for (const auto& [place, state] : part.pods->crashed) {
        if (!latest || state.crashed_at > latest->crashed_at) latest = &state;
      }
    }
    if (!latest) return {};
    Finding out = finding_of(workload_, Reason::kRestarted,
                             count == 1 ? "A Pod has crashed" : subscriptions::kSeveralCrashes,
                             latest->crashed_at);
    out.pod = latest->pod;
    out.is_recovering = working_ > 0;
    if (working_ == 0) add_remaining(&out);
    return out;
  }

  Health health() const {
    if (kind_ == "Pod" && workload_.field("status.phase") == "Succeeded") return Health::kProven;
    if (kind_ == "Job" && workload_.field("spec.suspend") != "true") {
      bool complete = condition_in(workload_.as<batch::v1::Job>()->status(), "Complete", "True");
      return complete || working_ > 0 ? Health::kProven : Health::kAwaited;
    }
    if (wanted_ == 0) return Health::kStopped;
    // Old Pods that serve prove nothing about new ones.
    return working_ >= std::max(wanted_, live_) ? Health::kProven : Health::kAwaited;
  }

 private:
  struct Part {
    Object owner;
    const PodGroup* pods;  // null: unknown
  };

  void add(const Object& owner, const PodGroup* pods) {
    parts_.push_back({owner, pods});
    known_ = known_ && pods != nullptr;
    if (!pods) return;
    live_ += pods->live;
    ready_again_ += pods->ready_again;
    working_ += static_cast<int>(pods->working.size());
    if (pods->working.empty()) return;
    const Object& newest = pods->working.rbegin()->second.pod;
    if (!working_pod_ || creation_of(newest) > creation_of(working_pod_)) working_pod_ = newest;
  }

  // Returns the oldest Pod with that reason, but the newest one that has ended; and their number.
  std::pair<const PodState*, int> witness(Reason reason) const {
    const PodGroup::States::value_type* best = nullptr;
    bool newest = reason == Reason::kPodFailed;
    int count = 0;
    for (const Part& part : parts_) {
      if (!part.pods || !part.pods->troubled.contains(reason)) continue;
      const PodGroup::States& states = part.pods->troubled.at(reason);
      count += static_cast<int>(states.size());
      const auto* one = newest ? &*states.rbegin() : &*states.begin();
      if (!best || (one->first < best->first) != newest) best = one;
    }
    return {best ? &best->second : nullptr, count};
  }

  Verdict troubled(Reason reason) {
    auto [state, count] = witness(reason);
    if (!state) return {};
    Finding out = finding_of(workload_, reason, "", state->since);
    out.pod = state->pod;
    out.container = state->container;
    out.message = state->message;
    out.is_recovering =
        kind_ != "Job" && state->is_ready_again && working_ + ready_again_ >= wanted_;
    refine(&out);
    blame_dead_machine(&out, count);
    describe(&out, count, state->ends > 1 ? ends_in_sandbox(*state) : state->ends);
    return out;
  }

  // The status also counts the end at each restart of the machine, after which the Pod gets a new
  // sandbox.
  int ends_in_sandbox(const PodState& state) {
    const auto* status = state.pod.as<core::v1::Pod>()->status();
    const auto* sandbox = condition_in(status, "PodReadyToStartContainers", "True");
    const int64_t since = sandbox ? sandbox->last_transition_time().value_or(0) : 0;
    if (since <= creation_of(state.pod) + kOrderSeconds) return state.ends;
    const Object earlier = view_.earlier(state.pod.key(), since);
    if (!earlier || earlier.uid() != state.pod.uid()) return state.ends;
    for (const auto* c : Elements(get(earlier.as<core::v1::Pod>()->status(),
                                      &core::v1::PodStatus::container_statuses))) {
      if (text_of(c->name()) == state.container && !text_of(c->container_id()).empty())
        return std::max(1, state.ends - c->restart_count().value_or(0) - 1);
    }
    return state.ends;
  }

  // An early replacement without room or image takes nothing away: the fault is the lost node.
  void blame_dead_machine(Finding* out, int count) {
    std::string name(pods::original_of(out->pod));
    bool waits = out->reason == Reason::kUnschedulable || out->reason == Reason::kImageUnavailable;
    if (name.empty() || !waits || kind_ != "Deployment") return;
    Object original = view_.find({&out->pod.kind(), out->subject.ns, name}).value_or(Object());
    if (!original || original.terminating()) return;
    std::string node = original.field("spec.nodeName").value_or("");
    out->message = fmt::format("its node {} doesn't answer, and its replacement {}: {}", node,
                               predicate_of(out->reason).one, out->message);
    out->reason = Reason::kNodeLost;
    out->related = {&schema::builtin_kind("", "Node"), "", node};
    live_ -= count;
    // The originals stay Ready until their node is NotReady.
    if (state_of(original, view_.moment()).working) working_ = std::max(0, working_ - count);
  }

  // Adds what other objects show about the witness.
  void refine(Finding* out) {
    const auto* spec = out->pod.as<core::v1::Pod>()->spec();
    if (out->reason == Reason::kUnschedulable || out->reason == Reason::kCannotStart) {
      if (out->message == kNotStarted && spec)
        out->related = {&schema::builtin_kind("", "Node"), "", string_of(spec->node_name())};
      blame_claims(view_, out);
    } else if (out->reason == Reason::kConfigMissing) {
      bool map = has_phrase(out->message, phrase::kConfigMapNamed);
      out->missing = {
          &schema::builtin_kind("", map ? "ConfigMap" : "Secret"), std::string(out->pod.ns()),
          between(out->message, map ? phrase::kConfigMapNamed : phrase::kSecretNamed, "\"")};
      out->missing_key = between(out->message, phrase::kHasNoKey, "\"");
    } else if (out->message == kOnLostNode && spec) {
      out->reason = Reason::kNodeLost;
      out->related = {&schema::builtin_kind("", "Node"), "", string_of(spec->node_name())};
      out->message = fmt::format("its node {} isn't ready", out->related->name);
    } else if (out->reason == Reason::kDeletionStuck) {
      auto failed = latest_warning(view_, out->pod, "FailedUnmount");
      if (failed && Elements(out->pod.meta().finalizers()).empty()) out->message = failed->message;
    } else if (out->reason == Reason::kProbeFailing) {
      if (auto failed = latest_warning(view_, out->pod, "Unhealthy"))
        out->message = failed->message;
    } else if (out->reason == Reason::kCrashing) {
      blame_probes(spec, out);
    }
  }

  // The status doesn't show that the kubelet ended a container because of a probe.
  void blame_probes(const core::v1::PodSpec* spec, Finding* out) {
    const int code = report_in(out->message).exit_code.value_or(0);
    if (code != 0 && code != 137 && code != 143) return;
    for (const auto* c : Elements(get(spec, &core::v1::PodSpec::containers))) {
      if (text_of(c->name()) != out->container || !(c->liveness_probe() || c->startup_probe()))
        continue;
      auto failure_of = [&](const std::string& probe) {
        return latest_warning(view_, out->pod, "Unhealthy", probe + phrase::kProbeFailed);
      };
      auto failed = failure_of(phrase::kLiveness);
      if (!failed) failed = failure_of(phrase::kStartup);
      // Events of one Pod are limited to one in five minutes.
      if (!failed || failed->last + 900 < out->start) return;
      out->reason = Reason::kProbeFailing;
      out->message = failed->message;
    }
  }

  void describe(Finding* out, int count, int ends) const {
    int total = std::max({wanted_, live_, count});
    bool gone = out->reason == Reason::kPodFailed || out->reason == Reason::kDeletionStuck;
    std::string who = kind_ == "Pod" ? "The Pod"
                      : gone         ? (count == 1 ? "One Pod" : fmt::format("{} Pods", count))
                      : total == 1   ? "Its Pod"
                      : count == total
                          ? (count == 2 ? "Both Pods" : fmt::format("All {} Pods", count))
                          : fmt::format("{} of {} Pods", count, total);
    Predicate lasting = predicate_of(out->reason);
    std::string what(count == 1 ? lasting.one : lasting.many);
    if (ends > 0) {
      const char* ended = out->reason == Reason::kOutOfMemory ? "run out of memory"
                          : out->reason == Reason::kCrashing  ? "crashed"
                                                              : "been restarted by a failing probe";
      what = fmt::format("{} {} {}", count == 1 ? "has" : "have", ended, times(ends));
    }
    out->impact = fmt::format("{} {}", who, what);
    out->summary = kind_ == "Pod" ? fmt::format("The Pod {}", lasting.one)
                                  : fmt::format("Pods {}", lasting.many);
    add_remaining(out);
  }

  void add_remaining(Finding* out) const {
    out->working_pod = working_pod_;
    if (kind_ == "Pod" || kind_ == "Job" || !known_ || wanted_ == 0) return;
    if (working_ == 0) {
      out->remaining = phrase::kNoPodServes;
      out->summary += fmt::format(". {}", phrase::kNoneServes);
      return;
    }
    auto version = [](const Object& pod) {
      return pod.label("pod-template-hash")
          .value_or(pod.label("controller-revision-hash").value_or(""));
    };
    bool old = out->pod && version(out->pod) != version(working_pod_) &&
               creation_of(working_pod_) <= creation_of(out->pod);
    out->remaining = working_ == 1
                         ? fmt::format("One {}Pod still serves", old ? "old " : "")
                         : fmt::format("{} {}Pods still serve", working_, old ? "old " : "");
    out->summary += old ? ". Old Pods still serve" : ". Some still serve";
  }

  std::optional<Warning> refusal_of(const Part& part) {
    std::string_view kind = part.owner.kind().builtin_name();
    if (kind == "Pod" || (part.pods && part.pods->live >= wanted_by(part.owner))) return {};
    if (kind == "ReplicaSet")
      return replica_failure(part.owner.as<apps::v1::ReplicaSet>()->status());
    if (kind == "ReplicationController")
      return replica_failure(part.owner.as<core::v1::ReplicationController>()->status());
    // The other kinds report it only in Events, which outlast it.
    if (!part.pods) return {};
    int64_t changed = std::max(creation_of(part.owner), part.pods->last_creation);
    if (!view_.moment().lasted(changed, kOrderSeconds)) return {};
    auto event = latest_warning(view_, part.owner, "FailedCreate");
    return event && event->last >= changed ? event : std::nullopt;
  }

  Verdict refused() {
    for (const Part& part : parts_) {
      auto refusal = refusal_of(part);
      if (!refusal || !view_.moment().lasted(refusal->first, kOrderSeconds)) continue;
      std::string quota = between(refusal->message, phrase::kExceededQuota, ",");
      if (quota.empty()) quota = between(refusal->message, phrase::kFailedQuota, ":");
      Finding out =
          finding_of(workload_, quota.empty() ? Reason::kPodsRefused : Reason::kQuotaExceeded, "",
                     refusal->first);
      out.message = refusal->message;
      if (!quota.empty())
        out.related = {&schema::builtin_kind("", "ResourceQuota"), out.subject.ns, quota};
      describe(&out, std::max(1, wanted_by(part.owner) - (part.pods ? part.pods->live : 0)), 0);
      return out;
    }
    return {};
  }

  // Failed Pods stay until they are collected, and one failure is repaired by a new Pod.
  bool keeps_failing() const {
    if (kind_ == "Pod") return true;
    int recent = 0;
    for (const Part& part : parts_) recent += part.pods ? part.pods->failed_recently : 0;
    if (kind_ != "Job") return recent >= 2 && working_ < wanted_;
    // The pauses between a Job's tries grow to minutes.
    const auto* status = workload_.as<batch::v1::Job>()->status();
    bool retries = wanted_ > 0 && (live_ == 0 || recent > 0) &&
                   witness(Reason::kPodFailed).second >= 2 &&
                   get(status, &batch::v1::JobStatus::succeeded).value_or(0) == 0;
    return recent >= 2 || retries;
  }

  // Whether the Pod only waits for a lost node, which has a finding, and others do its work.
  bool is_replaced(const Object& pod) const {
    return kind_ != "Pod" && working_ >= wanted_ && Elements(pod.meta().finalizers()).empty();
  }

  Verdict failed_job(const batch::v1::JobCondition& failed) const {
    bool late = text_of(failed.reason()) == "DeadlineExceeded";
    Finding out = finding_of(workload_, Reason::kJobFailed,
                             late ? "The Job has exceeded its deadline" : "The Job has failed",
                             failed.last_transition_time().value_or(creation_of(workload_)));
    out.message = string_of(failed.message());
    if (const PodState* state = witness(Reason::kPodFailed).first) {
      out.pod = state->pod;
      out.container = state->container;
      if (!late && !state->message.empty()) out.message = state->message;
    }
    return out;
  }

  Verdict stuck_rollout() const {
    const auto* status = workload_.as<apps::v1::Deployment>()->status();
    const auto* stuck = condition_in(status, "Progressing", "False");
    if (!stuck || status->observed_generation().value_or(0) < workload_.generation()) return {};
    Finding out = finding_of(workload_, Reason::kRolloutStuck, "The rollout is stuck",
                             stuck->last_transition_time().value_or(creation_of(workload_)));
    out.impact +=
        fmt::format(" at {} of {} new Pods", status->updated_replicas().value_or(0), wanted_);
    out.message = string_of(stuck->message());
    add_remaining(&out);
    return out;
  }

  View& view_;
  const Object& workload_;
  const std::string& kind_;
  int wanted_, live_ = 0, working_ = 0, ready_again_ = 0;
  bool known_ = true;
  PodGroup own_;  // of a single Pod
  std::vector<Part> parts_;
  Object working_pod_;
};

Verdict recorded_failure(const Object& cron_job, int64_t success, int64_t now) {
  constexpr int64_t kMaxClockLead = 600;
  constexpr std::array kImpacts{
      "Its last run has failed", "A run was replaced or deleted before it ended",
      "A run still goes on, long after the next one was due",
      "A run has missed its starting deadline", "The Job of a run can't be created"};
  static_assert(kImpacts.size() == cron::FailedRun::kOutcomes.size());
  const auto run = cron::FailedRun::parse(cron_job.annotation(cron::kFailedRun).value_or(""));
  if (!run || run->time < success || cron_job.field("spec.suspend") == "true") return {};
  // A copy of the manifest has the annotation too, and a clock may have been ahead.
  if (run->time < creation_of(cron_job) || run->time > now + kMaxClockLead) return {};
  return finding_of(cron_job, Reason::kJobFailed, kImpacts.at(static_cast<size_t>(run->outcome)),
                    run->time);
}

// A failure counts until a later run has succeeded.
Verdict check_cron_job(View& view, const Object& cron_job) {
  View::Objects jobs = view.dependents(cron_job, schema::builtin_kind("batch", "Job"));
  std::ranges::sort(jobs, std::greater(),
                    [](const Object& job) { return std::pair(creation_of(job), job.name()); });
  const auto* status = cron_job.as<batch::v1::CronJob>()->status();
  int64_t success = get(status, &batch::v1::CronJobStatus::last_successful_time).value_or(0);
  for (const Object& job : jobs) {
    if (condition_in(job.as<batch::v1::Job>()->status(), "Complete", "True")) break;
    Verdict out = WorkloadReader(view, job).read();
    if (!out) continue;
    if (out->reason == Reason::kJobFailed) {
      if (out->start < success) break;  // the Job that succeeded has been deleted
      out->impact = out->summary = "Its last run has failed";
    }
    if (!out->related) out->related = job.key();
    out->subject = cron_job.key();
    return out;
  }
  return recorded_failure(cron_job, success, view.moment().now);
}

}  // namespace

bool is_workload(const schema::KindInfo& kind) {
  if (kind.group == "apps") return kind.stored && kind.builtin_name() != "ControllerRevision";
  if (kind.group == "batch") return kind.stored;
  return kind.group.empty() &&
         (kind.builtin_name() == "Pod" || kind.builtin_name() == "ReplicationController");
}

Health health_of_workload(View& view, const Object& workload) {
  return WorkloadReader(view, workload).health();
}

Verdict check_crashes(View& view, const Object& workload) {
  return WorkloadReader(view, workload).single_crashes();
}

Verdict check_workload(View& view, const Object& workload) {
  if (workload.kind().builtin_name() == "CronJob") return check_cron_job(view, workload);
  return WorkloadReader(view, workload).read();
}

}  // namespace kubus::diagnosis
