// From Pods without a node to the Pod that preempted their predecessors, and to its author.
#include "services/common/kinds/confinement/confinement.h"
#include "services/common/kinds/placement/standby_room.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/obstacles/stuck.h"

namespace kubus::explanation {
namespace {

struct Preemption {
  Revision revision;
  Object preemptor;  // empty: it has left the node, or the reader may not see it
  bool is_for_standby = false;
};

// False if Pods lacked a node before the Event, or if the workload was complete again after it.
bool is_part_of_problem(Reader& reader, const Case& problem, const Object& event) {
  constexpr int64_t kLagSeconds = 2;
  int64_t time = diagnosis::creation_of(event);
  if (time >= problem.finding.start - kLagSeconds)
    return time <= problem.finding.start + kLagSeconds;
  Change loss{.revision = event.revision().value(), .time_ns = time * kSecond};
  return !may_have_worked(reader, problem.workload.key(), loss, Progress::kAllPods);
}

// The Event has only the uid. The Pod has the victim's node, or none while the victim terminates.
Object preemptor_in(Reader& reader, const Object& event, const Object& victim) {
  std::string message = string_in(json_of(event), "message");
  for (const std::string& node : {victim.field("spec.nodeName").value_or(""), std::string()}) {
    auto read = [&](std::string_view ns) {
      return inquiry::read_objects(reader, {&victim.kind(), std::string(ns), {}}, "",
                                   "spec.nodeName=" + node, reader.options().at);
    };
    auto pods = read("");
    if (!pods) pods = read(victim.ns());
    if (!pods) break;
    for (const Object& pod : *pods) {
      if (has_phrase(message, pod.uid())) return pod;
    }
  }
  return {};
}

bool yielded_to_standby(const Object& victim) {
  const boost::json::object whole = json_of(victim);
  return std::ranges::any_of(array_in(object_in(whole, "status"), "conditions"), [](const auto& c) {
    return text_in(c, "message") == scheduler::kPreemptedForStandby;
  });
}

// Returns the first preemption of the workload's Pods around the start of the problem.
std::optional<Preemption> preemption_of(Reader& reader, const Case& problem) {
  constexpr int64_t kReplaceSeconds = 600;
  constexpr size_t kMaxVictims = 16;
  const auto& pods = schema::builtin_kind("", "pods");
  const std::string& ns = problem.finding.subject.ns;
  std::optional<Preemption> out;
  size_t victims = 0;
  for (const Object& event : events_matching(reader, ns, "reason=Preempted")) {
    std::string name = event.field("involvedObject.name").value_or("");
    if (diagnosis::creation_of(event) < problem.finding.start - kReplaceSeconds ||
        !name.starts_with(problem.workload.name()) || ++victims > kMaxVictims)
      continue;
    inquiry::Events last = reader.versions({&pods, ns, name}, 1, true, event.revision());
    Object victim = last.empty() ? Object() : last[0].object().value_or(Object());
    if (!victim || whole_of(reader, victim) != problem.workload.key()) continue;
    if (!is_part_of_problem(reader, problem, event)) continue;
    out = {event.revision(), preemptor_in(reader, event, victim), yielded_to_standby(victim)};
    if (out->preemptor) break;
  }
  return out;
}

int64_t priority_in(const Scene& scene, const ObjectKey& workload) {
  std::string name = string_in(pod_spec_in(scene.get(workload)), "priorityClassName");
  for (const Object& one :
       scene.list(schema::builtin_kind("scheduling.k8s.io", "priorityclasses"), "")) {
    boost::json::object whole = json_of(one);
    if (name.empty() ? flag_in(whole, "globalDefault") : one.name() == name)
      return number_in(whole, "value");
  }
  return 0;
}

// Returns the last change before the preemption that gave the rival its Pod or its precedence.
std::optional<Change> raise_of(Reader& reader, const ObjectKey& rival, const ObjectKey& victim,
                               Revision at) {
  std::optional<int64_t> replicas = replicas_of(reader.get(rival, at));
  Check check{"", "", {rival, victim}, [&](const Scene& scene) -> std::optional<bool> {
                if (!scene.get(victim)) return {};
                return !scene.get(rival) || replicas_of(scene.get(rival)) < replicas ||
                       priority_in(scene, rival) <= priority_in(scene, victim);
              }};
  std::vector<Change> changes =
      touching(changes_after(reader, check.inputs, 0),
               {"spec.replicas", "spec.parallelism", "priorityClassName"});
  std::erase_if(changes, [&](const Change& change) { return change.revision > at.value(); });
  auto raise = repeat(reader, check, changes).breach;
  // If all its Pods had found room, something else has moved them, such as a lost node.
  return raise && !may_have_worked(reader, rival, *raise, Progress::kAllPods, at) ? raise
                                                                                  : std::nullopt;
}

}  // namespace

void blame_preemptor(Reader& reader, const Case& problem, Explanation* out, Repair* repair) {
  if (problem.finding.reason != diagnosis::Reason::kUnschedulable) return;
  auto preemption = preemption_of(reader, problem);
  if (!preemption) return;
  if (out->certainty == Certainty::kNoChange) out->certainty = Certainty::kUnknown;
  if (preemption->is_for_standby) {
    out->notes.insert(out->notes.begin(),
                      "Its Pod was preempted for a Pod whose claim has switched to its standby.");
    return;
  }
  if (!preemption->preemptor) {
    const Object ns = reader.get({&schema::builtin_kind("", "namespaces"), "", out->subject.ns});
    out->notes.insert(out->notes.begin(),
                      confinement::binds(ns, confinement::Rule::kResources)
                          ? "Its Pod was preempted. A confined namespace yields the room that "
                            "exceeds its fair share of a node."
                          : "A Pod with a higher priority preempted its Pod.");
    return;
  }
  ObjectKey rival = whole_of(reader, preemption->preemptor);
  std::string name = name_in(rival, out->subject.ns);
  std::string fact = fmt::format("Its Pod was preempted for {}.", name);
  auto raise = raise_of(reader, rival, problem.workload.key(), preemption->revision);
  if (!raise || (out->cause && out->cause->revision == raise->revision)) {
    out->evidence = fmt::format("{} {}", fact, out->evidence);
    if (out->guess) out->guess->evidence = fmt::format("{} {}", fact, out->guess->evidence);
    return;
  }
  bool adds_pods = !touching({*raise}, {"spec.replicas", "spec.parallelism"}).empty();
  out->notes.clear();
  convict(*raise, Certainty::kInferred,
          fmt::format("{} This change {}.", fact,
                      adds_pods ? "asked for that Pod" : "gave that Pod the higher priority"),
          out);
  // The placement wasn't seen to pass without it: Pods keep their nodes when a priority is undone.
  *repair = {};
  repair->by_hand = fmt::format("scale {} down{}, or add a node", name,
                                adds_pods ? "" : " and restore the priority");
}

}  // namespace kubus::explanation
