#include "services/history/explanation/obstacles/standby_notes.h"

#include <algorithm>

#include "services/common/kinds/storage/storage.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/record/witness.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/standby_copies.h"

namespace kubus::explanation {
namespace {

// A VolumeStandby has the name of a claim.
std::set<std::string> claims_behind(Reader& reader, const ObjectKey& key) {
  const std::string_view resource = key.kind->builtin_resource();
  if (resource == "persistentvolumeclaims" || resource == "volumestandbys") return {key.name};
  std::set<std::string> out;
  const Object object = diagnosis::is_workload(*key.kind) ? reader.get(key) : Object();
  if (!object || reader.hides_pods_of(key)) return out;
  for (const Object& pod : some_pods_of(reader, object, {})) {
    for (const storage::PodClaim& used : storage::claims_of(pod)) out.insert(used.name);
  }
  return out;
}

bool is_known_to_be_down(Reader& reader, const std::string& node) {
  const auto found = inquiry::read_objects(reader, {&schema::builtin_kind("", "nodes"), "", {node}},
                                           "", "", reader.options().at);
  return found ? inquiry::is_node_down(found->front()) : found.error().code == Code::kNotFound;
}

void advise_failover(const std::string& node, Explanation* out) {
  // A claim stays Bound on a dead machine.
  if (out->state == Explanation::State::kHealthy) {
    out->state = Explanation::State::kProblem;
    out->reason = name_of(diagnosis::Reason::kNodeLost);
    out->summary = fmt::format("The claim's node {} is down", node);
    out->fault = Fault::kMachine;
    out->last_change.reset();
  }
  std::string advice = fmt::format("if {} stays down, {}", node, inquiry::failover_advice(node));
  if (!out->only_copies.empty() && !out->way_back.advice.empty())
    advice += ". For the other claims, " + out->way_back.advice;
  out->way_back.advice = std::move(advice);
}

}  // namespace

void note_standbys(Reader& reader, Explanation* out) {
  const ObjectKey origin = out->root.value_or(out->subject);
  const bool of_node = origin.kind->builtin_resource() == "nodes";
  const auto all = inquiry::read_standbys(reader.source(), out->subject.ns, reader.options().at);
  if (!all || all->empty()) return;
  const std::set<std::string> claims = claims_behind(reader, out->subject);
  std::string lost;
  for (const Object& object : *all) {
    const standbys::Standby standby(object);
    std::set<std::string> names{std::string(object.name())};
    for (const moves::Volume& one : standby.volumes) names.insert(one.claim);
    bool is_own =
        std::ranges::any_of(names, [&](const auto& name) { return claims.contains(name); });
    if (of_node && claims.empty()) is_own = standby.source == origin.name;
    if (!is_own && !(of_node && origin == out->subject && standby.target == origin.name)) continue;
    std::string text = fmt::format("pvc/{}", fmt::join(names, " with pvc/"));
    if (out->subject.ns.empty()) text += fmt::format(" -n {}", object.ns());
    if (!standby.source.empty()) text += " is on " + standby.source;
    text += ". " + inquiry::standby_sentence(standby, reader.now_ns());
    for (const std::string& remark : {standby.state.message, standby.state.obstacle}) {
      if (!remark.empty() && remark != out->message) text += "; " + remark;
    }
    out->standbys.push_back(text + ".");
    if (is_own && standby.state.phase == standbys::Phase::kAhead)
      out->way_back.advice = standbys::choice_of_copies(object.key(), standby.source);
    if (is_own && lost.empty() && standby.state.has_copy() &&
        is_known_to_be_down(reader, standby.source))
      lost = standby.source;
  }
  if (!lost.empty()) advise_failover(lost, out);
}

std::optional<Repair> find_standby_cause(const diagnosis::Finding& finding, Explanation* out) {
  if (finding.reason == diagnosis::Reason::kStandbyAtRisk) {
    out->evidence = "The status of the VolumeStandby records it.";
    return Repair{.by_hand = "do what the message says; the copies then continue by themselves"};
  }
  if (!finding.report.has(diagnosis::Topic::kStaleFiles)) return {};
  out->fault = Fault::kMachine;
  out->evidence = "After a failover, a start with these files would run the application twice.";
  return Repair{.by_hand =
                    "let the node reach the control plane and its standby. Overrule it only if "
                    "these are the files that you want"};
}

}  // namespace kubus::explanation
