#include "services/rehearsal/fork/waits.h"

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/pod_state.h"

namespace kubus::rehearsal {
namespace {

// Longer than the waits that any change can start: 40 s until a silent node is lost, and a minute
// for the backoff of reconcilers and for the diagnosis of claims, Ingresses and deletions.
constexpr int64_t kQuietSeconds = 65;
// After the end of a long wait, until its first write.
constexpr int64_t kReactionSeconds = 5;
// What takes longer is no consequence that a plan reports.
constexpr int64_t kMaxWaitSeconds = 3600;
// Between two failed Pods of a Job.
constexpr int64_t kJobBackoffSeconds = 360;
// More than the default backoff limit of a Job.
constexpr int kFailuresOfLoop = 8;

// Their changes only follow others, and start no wait.
bool is_bookkeeping(std::string_view resource) {
  return resource == "events" || resource == "leases" || resource == "resourcequotas" ||
         resource == "endpoints" || resource == "endpointslices" ||
         resource == "poddisruptionbudgets";
}

// Returns how long the controller of a workload may wait.
int64_t seconds_of_workload(const Object& workload) {
  auto part = [&](const char* name) {
    return codec::part_to_value(workload.kind(), workload.bytes(), name);
  };
  boost::json::value status = part("status");
  std::string_view resource = workload.kind().builtin_resource();
  if (resource == "jobs") {
    bool backs_off = number_in(status, "failed") > 0 && number_in(status, "active") == 0;
    return backs_off && array_in(status, "conditions").empty() ? kJobBackoffSeconds : 0;
  }
  bool daemons = resource == "daemonsets";
  int64_t ready = number_in(status, daemons ? "numberReady" : "readyReplicas");
  int64_t available = number_in(status, daemons ? "numberAvailable" : "availableReplicas");
  // A rollout that is complete or has failed has another reason.
  bool progresses = std::ranges::any_of(array_in(status, "conditions"), [](const auto& c) {
    return text_in(c, "type") == "Progressing" && text_in(c, "status") == "True" &&
           text_in(c, "reason") != "NewReplicaSetAvailable";
  });
  if (ready == available && !progresses) return 0;
  boost::json::value spec = part("spec");
  int64_t deadline = progresses ? number_in(spec, "progressDeadlineSeconds") : 0;
  return std::max(number_in(spec, "minReadySeconds"), deadline > kMaxWaitSeconds ? 0 : deadline);
}

}  // namespace

Waits::Waits(const Snapshot& snapshot) : active_(snapshot.time_ns() / std::nano::den) {
  for (const Object& set : snapshot.objects(schema::builtin_kind("apps", "replicasets")))
    workload_of(set);
  // Pods precede Nodes, whose waits depend on their tolerations.
  for (auto [group, resource] :
       {std::pair("", "pods"), std::pair("", "nodes"), std::pair("apps", "deployments"),
        std::pair("apps", "replicasets"), std::pair("apps", "statefulsets"),
        std::pair("apps", "daemonsets"), std::pair("batch", "jobs")}) {
    for (const Object& object : snapshot.objects(schema::builtin_kind(group, resource))) {
      if (int64_t end = end_of_wait(object, active_); end > active_)
        ends_[object.key()] = {end, workload_of(object)};
    }
  }
}

// Also records a ReplicaSet for its Pods. Each Job of a CronJob comes to rest by itself.
ObjectKey Waits::workload_of(const Object& object) {
  std::string_view resource = object.kind().builtin_resource();
  if (resource == "jobs") return object.key();
  if (resource == "replicasets") replica_sets_[object.key()] = object;
  return diagnosis::workload_key(object, [this](const ObjectKey& key) {
    return replica_sets_.contains(key) ? replica_sets_.at(key) : Object();
  });
}

// A workload whose Pods keep failing replaces them without end. That counts as rest, until its spec
// changes.
bool Waits::is_background(const Object& before, const Object& object) {
  ObjectKey workload = workload_of(object ? object : before);
  auto failed = [](const Object& pod) { return pod && pod.field("status.phase") == "Failed"; };
  if (object && object.kind().builtin_resource() == "pods" && failed(object) && !failed(before) &&
      !object.terminating() && ++failed_pods_[workload] >= kFailuresOfLoop)
    background_.insert(workload);
  if (before && before.key() == workload &&
      (!object || before.generation() != object.generation())) {
    background_.erase(workload);
    failed_pods_.erase(workload);
  }
  if (leaves_ongoing_) background_.insert(workload);
  return background_.contains(workload);
}

void Waits::leave_ongoing(bool on) {
  leaves_ongoing_ = on;
  if (!on) return;
  for (const auto& [key, wait] : std::exchange(ends_, {})) background_.insert(wait.workload);
}

void Waits::on_change(const Object& before, const Object& object, int64_t now) {
  ObjectKey key = (object ? object : before).key();
  if (is_bookkeeping(key.kind->builtin_resource()) || is_background(before, object)) return;
  active_ = now;
  // A Problem only follows its subject.
  if (object && !key.kind->builtin_resource().ends_with("problems")) last_written_ = key;
  int64_t end = object ? end_of_wait(object, now) : now;
  if (end > now) {
    ends_[key] = {end, workload_of(object)};
  } else {
    ends_.erase(key);
  }
}

bool Waits::are_over(int64_t now) {
  if (now < active_ + kQuietSeconds) return false;
  while (!ends_.empty() && ends_.begin()->second.end + kReactionSeconds <= now)
    ends_.erase(ends_.begin());
  return ends_.empty();
}

std::optional<ObjectKey> Waits::restless(int64_t now) const {
  if (now < active_ + kQuietSeconds) return last_written_;
  return ends_.empty() ? std::nullopt : std::optional(ends_.begin()->first);
}

int64_t Waits::end_of_wait(const Object& object, int64_t now) {
  std::string_view resource = object.kind().builtin_resource();
  if (resource == "pods") return end_of_pod_wait(object, now);
  if (resource == "nodes") {
    bool evicts =
        has_any(get(object.as<core::v1::Node>()->spec(), &core::v1::NodeSpec::taints),
                [](const auto* taint) { return text_of(taint->effect()) == "NoExecute"; });
    return evicts ? now + max_toleration_ : now;
  }
  bool workload = resource == "deployments" || resource == "replicasets" || resource == "jobs" ||
                  resource == "statefulsets" || resource == "daemonsets";
  return workload ? now + std::min(seconds_of_workload(object), kMaxWaitSeconds) : now;
}

// The diagnosis reports when its result can change.
int64_t Waits::end_of_pod_wait(const Object& pod, int64_t now) {
  for (const auto* toleration :
       Elements(get(pod.as<core::v1::Pod>()->spec(), &core::v1::PodSpec::tolerations))) {
    int64_t seconds = toleration->toleration_seconds().value_or(0);
    if (seconds <= kMaxWaitSeconds) max_toleration_ = std::max(max_toleration_, seconds);
  }
  for (int64_t end = now;;) {
    diagnosis::Moment moment{.now = end};
    diagnosis::state_of(pod, moment);
    if (!moment.next || *moment.next > now + kMaxWaitSeconds) return end;
    end = *moment.next;
  }
}

}  // namespace kubus::rehearsal
