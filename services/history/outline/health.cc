#include "services/history/outline/health.h"

#include <algorithm>
#include <array>

#include "schemas/apps/v1/apps_generated.h"
#include "schemas/apps/v1/daemonset_generated.h"
#include "schemas/apps/v1/statefulset_generated.h"
#include "schemas/batch/v1/batch_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/replication_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::outline {
namespace {

using enum Phase;

// Whether the status has a condition of that type that is true.
template <class Reported>
bool holds(const Reported* status, std::string_view type) {
  if (status == nullptr || status->conditions() == nullptr) return false;
  return std::any_of(status->conditions()->begin(), status->conditions()->end(), [&](auto* c) {
    return text_of(c->type()) == type && text_of(c->status()) == "True";
  });
}

Condition of_counts(int32_t ready, int32_t desired, int32_t present) {
  Phase phase = ready < desired     ? kStarting
                : present > desired ? kScalingDown
                : desired == 0      ? kScaledToZero
                                    : kReady;
  return {phase, ready, desired};
}

template <class Workload>
Condition of_replicas(const Workload& w) {
  int32_t desired = w.spec() ? w.spec()->replicas().value_or(1) : 1;
  if (!w.status()) return of_counts(0, desired, 0);
  return of_counts(w.status()->ready_replicas().value_or(0), desired,
                   w.status()->replicas().value_or(0));
}

template <class Workload>
bool has_old_pods(const Workload& w) {
  return w.status() &&
         w.status()->updated_replicas().value_or(0) < w.status()->replicas().value_or(0);
}

Condition of_deployment(const apps::v1::Deployment& d) {
  Condition out = of_replicas(d);
  bool paused = d.spec() && d.spec()->paused().value_or(false);
  if (has_old_pods(d) && !paused && out.desired > 0) out.phase = kRollingOut;
  return out;
}

// With a partition or the strategy OnDelete, old Pods stay on purpose.
Condition of_stateful_set(const apps::v1::StatefulSet& s) {
  Condition out = of_replicas(s);
  if (out.phase == kStarting && has_old_pods(s)) out.phase = kRollingOut;
  return out;
}

Condition of_daemon_set(const apps::v1::DaemonSet& d) {
  const auto* status = d.status();
  if (!status || status->observed_generation().value_or(0) == 0) return {kStarting};
  int32_t present = status->current_number_scheduled().value_or(0);
  Condition out = of_counts(status->number_ready().value_or(0),
                            status->desired_number_scheduled().value_or(0), present);
  if (out.phase == kStarting && status->updated_number_scheduled().value_or(0) < present)
    out.phase = kRollingOut;
  return out;
}

Condition of_job(const batch::v1::Job& job) {
  bool suspended = job.spec() && job.spec()->suspend().value_or(false);
  Phase phase = holds(job.status(), "Complete") ? kFinished
                : holds(job.status(), "Failed") ? kFailed
                : suspended                     ? kSuspended
                                                : kRunning;
  return {phase, job.status() ? job.status()->succeeded().value_or(0) : 0,
          job.spec() ? job.spec()->completions().value_or(1) : 1};
}

Condition of_cron_job(const batch::v1::CronJob& cron) {
  const auto* active = cron.status() ? cron.status()->active() : nullptr;
  int32_t running = active ? static_cast<int32_t>(active->size()) : 0;
  bool suspended = cron.spec() && cron.spec()->suspend().value_or(false);
  return {running > 0 ? kRunning : suspended ? kSuspended : kScheduled, running, running};
}

Condition of_pod(const core::v1::Pod& pod) {
  std::string_view phase = pod.status() ? text_of(pod.status()->phase()) : "";
  if (phase == "Succeeded") return {kFinished};
  if (phase == "Failed") return {kFailed};
  return of_counts(holds(pod.status(), "Ready") ? 1 : 0, 1, 1);
}

Condition of_node(const core::v1::Node& node) {
  if (node.spec() && node.spec()->unschedulable().value_or(false)) return {kCordoned};
  return {holds(node.status(), "Ready") ? kReady : kNotReady};
}

Condition of_status(const Object& o) {
  std::string_view group = o.kind().group, kind = o.kind().kind;
  if (group == "apps") {
    if (kind == "Deployment") return of_deployment(*o.as<apps::v1::Deployment>());
    if (kind == "StatefulSet") return of_stateful_set(*o.as<apps::v1::StatefulSet>());
    if (kind == "DaemonSet") return of_daemon_set(*o.as<apps::v1::DaemonSet>());
    if (kind == "ReplicaSet") return of_replicas(*o.as<apps::v1::ReplicaSet>());
  } else if (group == "batch") {
    if (kind == "Job") return of_job(*o.as<batch::v1::Job>());
    if (kind == "CronJob") return of_cron_job(*o.as<batch::v1::CronJob>());
  } else if (group.empty()) {
    if (kind == "Pod") return of_pod(*o.as<core::v1::Pod>());
    if (kind == "Node") return of_node(*o.as<core::v1::Node>());
    if (kind == "ReplicationController")
      return of_replicas(*o.as<core::v1::ReplicationController>());
  }
  return {kReady};
}

}  // namespace

std::string_view health_word(Health health) {
  constexpr std::array kWords{"problem", "progressing", "healthy", "stopped"};
  return kWords.at(static_cast<size_t>(health));
}

Health Condition::health() const {
  if (phase < kReady) return Health::kProgressing;
  return phase < kScaledToZero ? Health::kHealthy : Health::kStopped;
}

std::string_view Condition::state() const {
  constexpr std::array kStates{"Starting",       "Rolling out", "Scaling down", "Not ready",
                               "Deleting",       "Ready",       "Running",      "Scheduled",
                               "Scaled to zero", "Suspended",   "Cordoned",     "Finished",
                               "Failed",         "Not recorded"};
  static_assert(kStates.size() == static_cast<size_t>(kNotRecorded) + 1);
  return kStates.at(static_cast<size_t>(phase));
}

Condition condition_of(const Object& object) {
  Condition out = of_status(object);
  if (object.terminating()) out.phase = kDeleting;
  return out;
}

}  // namespace kubus::outline
