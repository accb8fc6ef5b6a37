#include "services/history/releasing/readiness.h"

#include <algorithm>
#include <ratio>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/rollouts/progress.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::releasing {
namespace {

namespace json = boost::json;
using wire::Readiness;

json::value status_of_pod(const Object& pod) {
  return codec::part_to_value(pod.kind(), pod.bytes(), "status");
}

const json::object& state_in(const json::value& container, std::string_view name) {
  return object_in(object_in(container, "state"), name);
}

bool has_tried_to_start(const Object& pod) {
  return pod.terminating() || pod.field("status.phase") != "Pending" || is_held_up(pod);
}

Sight sight_of_job(const json::object& job, const std::vector<Object>& pods, Readiness wanted) {
  if (has_true_condition(job, "Failed")) return {Sight::State::kFailed, "its command failed"};
  if (has_true_condition(job, "Complete") ||
      (wanted != Readiness::Completed && number_in(object_in(job, "status"), "ready") > 0))
    return {Sight::State::kReached};
  const bool is_stuck = !pods.empty() && std::ranges::all_of(pods, [](const Object& pod) {
    return !pods::is_finished(pod) && is_held_up(pod);
  });
  return {is_stuck ? Sight::State::kWaiting : Sight::State::kWorking};
}

Sight sight_of_rollout(const json::object& workload) {
  const rollouts::Progress count = rollouts::progress_of(workload);
  auto is_late = [](const json::value& condition) {
    return text_in(condition, "reason") == "ProgressDeadlineExceeded";
  };
  if (count.hold == rollouts::Hold::kOnDelete)
    return {Sight::State::kFailed, "it updates Pods only when they are deleted"};
  if (!count.observed) return {};
  if (std::ranges::any_of(array_in(object_in(workload, "status"), "conditions"), is_late))
    return {Sight::State::kFailed, "it exceeded its progress deadline"};
  const bool is_complete = count.updated >= count.to_update() && count.to_delete() <= 0 &&
                           count.available >= count.wanted;
  return {is_complete ? Sight::State::kReached : Sight::State::kWaiting};
}

}  // namespace

Sight sight_of_service(const Object& workload, const std::vector<Object>& pods, Readiness wanted,
                       bool has_trouble) {
  auto all = [&](const auto& test) { return !pods.empty() && std::ranges::all_of(pods, test); };
  if (all([](const Object& pod) { return has_completed(pod, true); }))
    return {Sight::State::kReached};
  if (!workload) return {Sight::State::kFailed, "it was deleted"};
  const json::value whole = codec::to_value(workload.kind(), workload.bytes());
  if (workload.kind().builtin_resource() == "jobs")
    return sight_of_job(whole.as_object(), pods, wanted);
  const json::object& status = object_in(whole, "status");
  if (wanted == Readiness::Exists && number_in(status, "replicas") > 0)
    return {Sight::State::kReached};
  // As in Docker, a service that is unhealthy or can't start holds up no other.
  const bool has_new_pods = number_in(status, "observedGeneration") >= workload.generation() &&
                            number_in(status, "updatedReplicas") > 0 && !pods.empty();
  if (wanted <= Readiness::Started && has_new_pods && (has_trouble || all(has_tried_to_start)))
    return {Sight::State::kReached};
  return sight_of_rollout(whole.as_object());
}

bool has_completed(const Object& pod, bool or_ready) {
  if (pod.terminating() || !pod.annotation(containers::kKeepCompleted)) return false;
  const json::value status = status_of_pod(pod);
  bool any = false;
  for (const json::value& container : array_in(status, "containerStatuses")) {
    const json::object& end = state_in(container, "terminated");
    const bool ended =
        number_in(end, "exitCode", 1) == 0 && text_in(end, "reason") != containers::kStoppedReason;
    if (!ended && !(or_ready && flag_in(container, "ready"))) return false;
    any |= ended;
  }
  return any;
}

bool is_held_up(const Object& pod) {
  const json::value status = status_of_pod(pod);
  const json::array &conditions = array_in(status, "conditions"),
                    &containers = array_in(status, "containerStatuses");
  // The scheduler may not know a new claim yet.
  if (!conditions.empty() && text_in(conditions[0], "reason") == "Unschedulable")
    return storage::claims_of(pod).empty();
  const std::string_view reason =
      containers.empty() ? "" : text_in(state_in(containers[0], "waiting"), "reason");
  return text_in(status, "phase") == "Failed" || reason.contains("Image") ||
         reason.starts_with("CreateContainer");
}

bool has_started_again(const Object& pod, std::string_view container, std::string_view former_id) {
  if (!pod || pod.terminating() || pods::is_finished(pod)) return true;
  const json::value status = status_of_pod(pod);
  for (const char* list : {"containerStatuses", "initContainerStatuses"}) {
    for (const json::value& one : array_in(status, list)) {
      if (text_in(one, "name") != container) continue;
      const std::string_view reason = text_in(state_in(one, "waiting"), "reason");
      return text_in(one, "containerID") != former_id && reason != "ContainerCreating" &&
             reason != "PodInitializing";
    }
  }
  return false;
}

bool has_trouble(inquiry::Source& source, const ObjectKey& workload) {
  if (!inquiry::read_object(source, diagnosis::problem_key(workload))) return false;
  // The Problem of a failed release stays open while the Pods of its repair start.
  diagnosis::SourceView view(source, {}, {.now = source.now_ns() / std::nano::den});
  const auto object = inquiry::read_object(source, workload);
  return !object || diagnosis::diagnose(view, *object).has_value();
}

}  // namespace kubus::releasing
