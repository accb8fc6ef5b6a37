#include "services/history/releases/object_state.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/diagnose.h"

namespace kubus::releases {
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
  if (!state.live && !state.pod.terminating()) return kGone;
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
      pod->runs_again = !running.empty();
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
    if (diagnosis::workload_of(view, pod).uid() != workload.uid()) continue;
    PodFacts facts = facts_of(pod, view.moment());
    if (facts.phase != PodFacts::Phase::kGone) out.push_back(std::move(facts));
  }
  return out;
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

PodFacts facts_of(const Object& pod, diagnosis::Moment& moment) {
  const json::value status = codec::part_to_value(pod.kind(), pod.bytes(), "status");
  const diagnosis::PodState state = diagnosis::state_of(pod, moment);
  PodFacts out{
      .name = std::string(pod.name()),
      .uid = std::string(pod.uid()),
      .revision = pod.revision(),
      .version = std::string(pod.label("pod-template-hash")
                                 .value_or(pod.label("controller-revision-hash").value_or(""))),
      .phase = phase_of(state),
      .created = diagnosis::creation_of(pod),
      .ready_at = true_since(status, "Ready"),
      .sandbox_at = true_since(status, "PodReadyToStartContainers"),
      .crashes = state.ends};
  read_last_end(status, &out);
  return out;
}

bool can_restart(const schema::KindInfo& kind) {
  const std::string_view resource = kind.builtin_resource();
  return resource == "deployments" || resource == "statefulsets" || resource == "daemonsets";
}

bool reports_progress(const schema::KindInfo& kind) {
  return can_restart(kind) || diagnosis::is_custom(kind) || kind.builtin_resource() == "jobs" ||
         kind.builtin_resource() == "clustersettings";
}

bool has_finished(const Object& object) {
  if (!reports_progress(object.kind())) return true;
  const json::value whole = codec::to_value(object.kind(), object.bytes());
  const json::value& status = value_in(whole, "status");
  if (can_restart(object.kind())) return rollouts::progress_of(whole.as_object()).finished();
  if (diagnosis::is_custom(object.kind())) return operator_has_finished(object, status);
  return true_since(status, "Complete") != 0 || true_since(status, "Failed") != 0 ||
         flag_in(object_in(whole, "spec"), "suspend");
}

ObjectState object_state_of(diagnosis::View& view, const Object& object) {
  ObjectState out{.object = object};
  if (!object) return out;
  out.finding = diagnosis::diagnose_for_list(view, object);
  if (out.finding && std::ranges::count(diagnosis::kRequestReasons, out.finding->reason) > 0)
    out.finding.reset();
  if (out.finding && out.finding->reason == Reason::kCallsFailing) out.finding.reset();
  // Such a claim works, and no revert would change its files.
  if (out.finding && out.finding->reason == Reason::kVolumeAtRisk) out.finding.reset();
  if (out.finding && out.finding->reason == Reason::kStandbyAtRisk) out.finding.reset();
  // No revert brings a machine or a disk back.
  if (out.finding && out.finding->reason == Reason::kFailoverNeeded) out.finding.reset();
  // Such a node works too.
  if (out.finding && out.finding->reason == Reason::kNodeCloned) out.finding.reset();
  // No revert of a site frees its port.
  if (out.finding && out.finding->reason == Reason::kPortConflict) out.finding.reset();
  // Only the next backup shows whether a change has helped.
  if (out.finding && out.finding->reason == Reason::kBackupInconsistent) out.finding.reset();
  // DNS and the CA take their own time, and no revert brings a certificate.
  if (out.finding && out.finding->reason == Reason::kCertificateFailed) out.finding.reset();
  // Such a route is served.
  if (out.finding && out.finding->reason == Reason::kHostConflict) out.finding.reset();
  out.finished = has_finished(object);
  if (object.kind().builtin_resource() == "clustersettings")
    out.finished = machines_have_followed(view, object);
  if (!can_restart(object.kind())) return out;
  const json::value whole = codec::to_value(object.kind(), object.bytes());
  const json::object& spec = object_in(whole, "spec");
  out.progress = rollouts::progress_of(whole.as_object());
  out.pods = pods_of(view, object, spec);
  out.serving = std::ranges::count(out.pods, PodFacts::Phase::kWorking, &PodFacts::phase);
  out.deadline_seconds = number_in(spec, "progressDeadlineSeconds", kUsualDeadlineSeconds);
  out.min_ready_seconds = number_in(spec, "minReadySeconds");
  return out;
}

}  // namespace kubus::releases
