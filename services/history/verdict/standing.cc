#include "services/history/verdict/standing.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/pod_template.h"
#include "services/history/verdict/watched.h"

namespace kubus::verdict {
namespace {

namespace json = boost::json;
using diagnosis::Reason;

const json::value& condition_of(const json::value& status, std::string_view type) {
  static const json::value kNone;
  const json::array& all = array_in(status, "conditions");
  auto found = std::ranges::find(all, type, [](const auto& one) { return text_in(one, "type"); });
  return found == all.end() ? kNone : *found;
}

int64_t true_since(const json::value& status, std::string_view type) {
  const json::value& condition = condition_of(status, type);
  if (text_in(condition, "status") != "True") return 0;
  return codec::parse_time(text_in(condition, "lastTransitionTime")).value_or(0);
}

PodFacts::Phase phase_of(const diagnosis::PodState& state) {
  using enum PodFacts::Phase;
  if (!state.live) return state.reason == Reason::kDeletionStuck ? kFailing : kEnding;
  if (state.working) return kWorking;
  // However long these take, nothing has failed yet.
  bool slow = !state.reason || state.reason == Reason::kInitWaiting ||
              (state.reason == Reason::kProbeFailing && state.ends == 0) ||
              state.message == diagnosis::kBeingCreated;
  return slow && state.pod.field("spec.nodeName").value_or("") != "" ? kStarting : kFailing;
}

void read_last_end(const json::value& status, PodFacts* pod) {
  constexpr int64_t kRestartSeconds = 15, kLongestSeconds = 300;
  for (const json::value& container : array_in(status, "containerStatuses")) {
    for (const char* which : {"lastState", "state"}) {
      const json::object& end = object_in(object_in(container, which), "terminated");
      int64_t ended = codec::parse_time(text_in(end, "finishedAt")).value_or(0);
      int64_t ran = ended - codec::parse_time(text_in(end, "startedAt")).value_or(ended);
      if (ended <= pod->ended_at || text_in(end, "reason") == "Unknown") continue;
      pod->ended_at = ended;
      // A busy node takes long to start it again, and to report that.
      const json::object& running = object_in(object_in(container, "state"), "running");
      int64_t started =
          codec::parse_time(text_in(running, "startedAt")).value_or(ended + kLongestSeconds);
      int64_t back = std::clamp(pod->ready_at, started, started + kRestartSeconds);
      pod->stable_at = back + std::min(2 * ran + kRestartSeconds, kLongestSeconds);
    }
  }
}

std::vector<PodFacts> pods_of(diagnosis::View& view, const Object& workload,
                              const json::object& spec) {
  std::vector<PodFacts> out;
  auto selector = selectors::LabelSelector::from_value(value_in(spec, "selector"));
  if (!selector) return out;
  for (const Object& pod : view.list(schema::builtin_kind("", "pods"), workload.ns(), *selector)
                               .value_or(diagnosis::View::Objects())) {
    json::value status = codec::part_to_value(pod.kind(), pod.bytes(), "status");
    std::string_view phase = text_in(status, "phase");
    if (phase == "Succeeded" || phase == "Failed" ||
        diagnosis::workload_of(view, pod).uid() != workload.uid())
      continue;
    out.push_back(
        {.name = std::string(pod.name()),
         .uid = std::string(pod.uid()),
         .version = std::string(pod.label("pod-template-hash")
                                    .value_or(pod.label("controller-revision-hash").value_or(""))),
         .phase = phase_of(diagnosis::state_of(pod, view.moment())),
         .created = diagnosis::creation_of(pod),
         .ready_at = true_since(status, "Ready"),
         .sandbox_at = true_since(status, "PodReadyToStartContainers")});
    read_last_end(status, &out.back());
  }
  return out;
}

// Returns how many of its Pods a rollout may take away at once.
int64_t may_be_unavailable(const schema::KindInfo& kind, const json::object& spec, int64_t wanted) {
  bool deployment = kind.builtin_resource() == "deployments";
  const json::object& strategy = object_in(spec, deployment ? "strategy" : "updateStrategy");
  if (text_in(strategy, "type") == "Recreate") return wanted;
  const json::object& rolling = object_in(strategy, "rollingUpdate");
  auto pods = [&](const char* field, bool round_up, int64_t otherwise) {
    std::string_view percent = text_in(rolling, field);
    if (percent.empty()) return number_in(rolling, field, otherwise);
    return (leading_integer<int64_t>(percent) * wanted + (round_up ? 99 : 0)) / 100;
  };
  // Without a surge, one Pod must make room.
  return std::max<int64_t>(pods("maxUnavailable", !deployment, 1),
                           pods("maxSurge", true, 0) == 0 ? 1 : 0);
}

// Whether the present template can reach all Pods only with a person's help. Neither a pause nor
// OnDelete holds back missing Pods, except that a paused Deployment gets no first ReplicaSet.
bool waits_for_person(const json::object& workload, const PodNumbers& numbers) {
  const json::object &spec = object_in(workload, "spec"), &status = object_in(workload, "status");
  int64_t existing = number_in(status, "replicas", number_in(status, "currentNumberScheduled"));
  bool has_old_pods = existing > numbers.updated;
  if (flag_in(spec, "paused")) return has_old_pods || (existing == 0 && numbers.wanted > 0);
  return has_old_pods && text_in(object_in(spec, "updateStrategy"), "type") == "OnDelete";
}

void read_rollout(diagnosis::View& view, const json::object& whole, Standing* out) {
  const schema::KindInfo& kind = out->object.kind();
  const json::object& spec = object_in(whole, "spec");
  PodNumbers numbers = pod_numbers(kind, whole);
  out->pods = pods_of(view, out->object, spec);
  out->wanted = numbers.wanted;
  out->serving = std::ranges::count(out->pods, PodFacts::Phase::kWorking, &PodFacts::phase);
  out->least = std::max<int64_t>(0, out->wanted - may_be_unavailable(kind, spec, out->wanted));
  out->deadline_seconds = number_in(spec, "progressDeadlineSeconds", kUsualDeadlineSeconds);
  out->min_ready_seconds = number_in(spec, "minReadySeconds");
  bool seen =
      number_in(object_in(whole, "status"), "observedGeneration") >= out->object.generation();
  bool replaced = numbers.updated >= numbers.to_update && numbers.old == 0;
  out->updated = seen ? numbers.updated : 0;
  out->untried = waits_for_person(whole, numbers);
  out->replaced = seen && (out->untried || replaced);
  out->finished = out->replaced &&
                  (out->untried || std::min(numbers.available, out->serving) >= numbers.wanted);
}

bool operator_has_finished(const Object& object, const json::value& status) {
  const json::value& ready = condition_of(status, "Ready");
  int64_t seen = number_in(status, "observedGeneration",
                           number_in(ready, "observedGeneration", object.generation()));
  return seen >= object.generation() && text_in(ready, "status") != "Unknown" &&
         !diagnosis::may_have_finding(object);
}

// A machine whose node is lost follows when it returns.
bool machines_have_followed(diagnosis::View& view, const Object& object) {
  return std::ranges::all_of(settings::machines_of(object), [&](const settings::MachineEntry& one) {
    if (one.state == settings::kCurrent && one.generation >= object.generation()) return true;
    Object node = view.find({&schema::builtin_kind("", "nodes"), "", one.name}).value_or(Object());
    auto finding = node ? diagnosis::diagnose(view, node) : std::nullopt;
    return finding && finding->reason == Reason::kNodeLost;
  });
}

}  // namespace

PodNumbers pod_numbers(const schema::KindInfo& kind, const json::object& workload) {
  const json::object &spec = object_in(workload, "spec"), &status = object_in(workload, "status");
  if (kind.builtin_resource() == "daemonsets") {
    int64_t wanted = number_in(status, "desiredNumberScheduled");
    return {.wanted = wanted,
            .to_update = wanted,
            .updated = number_in(status, "updatedNumberScheduled"),
            .available = number_in(status, "numberAvailable")};
  }
  int64_t partition =
      number_in(object_in(object_in(spec, "updateStrategy"), "rollingUpdate"), "partition");
  PodNumbers out{.wanted = number_in(spec, "replicas", 1),
                 .updated = number_in(status, "updatedReplicas"),
                 .available = number_in(status, "availableReplicas")};
  out.to_update = std::max<int64_t>(0, out.wanted - partition);
  int64_t kept = partition > 0 ? out.wanted : out.updated;
  out.old = std::max<int64_t>(0, number_in(status, "replicas") - kept);
  return out;
}

Standing standing_of(diagnosis::View& view, const Object& object) {
  Standing out{.object = object};
  if (!object) return out;
  out.finding = diagnosis::diagnose_for_list(view, object);
  if (out.finding && std::ranges::count(diagnosis::kRequestReasons, out.finding->reason) > 0)
    out.finding.reset();
  // DNS and the CA take their own time, and no revert brings a certificate.
  if (out.finding && out.finding->reason == Reason::kCertificateFailed) out.finding.reset();
  const schema::KindInfo& kind = object.kind();
  if (can_restart(kind)) {
    read_rollout(view, codec::to_value(kind, object.bytes()).as_object(), &out);
  } else if (diagnosis::is_custom(kind)) {
    out.finished =
        operator_has_finished(object, codec::part_to_value(kind, object.bytes(), "status"));
  } else if (kind.builtin_resource() == "clustersettings") {
    out.finished = machines_have_followed(view, object);
  } else if (kind.builtin_resource() == "jobs") {
    out.finished =
        true_since(codec::part_to_value(kind, object.bytes(), "status"), "Complete") != 0;
  }
  return out;
}

std::string present_version(diagnosis::View& view, const Standing& workload) {
  auto comparable = [](const Object& one) {
    return diagnosis::template_in(codec::to_value(one.kind(), one.bytes()).as_object());
  };
  const bool deployment = workload.object.kind().builtin_resource() == "deployments";
  const auto& kind =
      schema::builtin_kind("apps", deployment ? "replicasets" : "controllerrevisions");
  const json::object wanted = comparable(workload.object);
  for (const Object& record : view.dependents(workload.object, kind)) {
    auto pod = std::ranges::find_if(workload.pods, [&](const PodFacts& one) {
      return !one.version.empty() && record.name().ends_with(one.version);
    });
    if (pod != workload.pods.end() && comparable(record) == wanted) return pod->version;
  }
  return "";
}

}  // namespace kubus::verdict
