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

// A source that is down, can't use its pool, or has lost its lease.
struct LostSource {
  std::string node = {};
  bool is_ready = false;
  bool needs_person = false, is_due = false, has_obstacle = false;  // for some claim
};

void note_lost_source(Reader& reader, const standbys::Standby& standby, LostSource* lost) {
  if (!standby.state.has_copy() || (!lost->node.empty() && lost->node != standby.source)) return;
  const auto found =
      inquiry::read_objects(reader, {&schema::builtin_kind("", "nodes"), "", {standby.source}}, "",
                            "", reader.options().at);
  const bool is_down =
      found ? inquiry::is_node_down(found->front()) : found.error().code == Code::kNotFound;
  const bool is_due = standby.state.automatic.state == standbys::Automatic::kDue;
  if (!is_down && !is_due && !(found && inquiry::pool_failure_of(found->front()))) return;
  lost->node = standby.source;
  lost->is_ready = found && !is_down;
  lost->needs_person |= !inquiry::fails_over_by_itself(standby);
  lost->is_due |= is_due;
  lost->has_obstacle |= inquiry::is_blocked_by_obstacle(standby);
}

std::string failover_way(const LostSource& lost) {
  const std::string command = inquiry::failover_advice(lost.node, lost.is_ready);
  if (!lost.needs_person && lost.has_obstacle)
    return "remove the obstacle on the standby; the failover then happens by itself";
  if (!lost.needs_person && lost.is_due)
    return "the failover is due, and happens by itself. If it stays blocked, " + command;
  const std::string condition = lost.is_ready ? "if the pool of " + lost.node + " stays unusable, "
                                              : "if " + lost.node + " stays down, ";
  if (lost.needs_person) return condition + command;
  return fmt::format(
      "{}the standbys take over by themselves, which loses up to {} seconds of writes", condition,
      standbys::kLeaseSeconds);
}

void advise_failover(const LostSource& lost, Explanation* out) {
  // A claim stays Bound on a dead machine.
  if (out->state == Explanation::State::kHealthy && !lost.is_ready) {
    out->state = Explanation::State::kProblem;
    out->reason = name_of(diagnosis::Reason::kNodeLost);
    out->summary = fmt::format("The claim's node {} is down", lost.node);
    out->fault = Fault::kMachine;
    out->last_change.reset();
  }
  std::string advice = failover_way(lost);
  if (!out->only_copies.empty() && !out->way_back.advice.empty())
    advice += ". For the other claims, " + out->way_back.advice;
  out->way_back.advice = std::move(advice);
}

// Returns ". Its automatic failover is Suspended: REASON"; "" for a manual standby.
std::string automatic_remark(const standbys::AutomaticState& automatic) {
  if (automatic.state == standbys::Automatic::kOff) return "";
  return fmt::format(". Its automatic failover is {}{}{}", name_of(automatic.state),
                     automatic.message.empty() ? "" : ": ", automatic.message);
}

}  // namespace

void note_standbys(Reader& reader, Explanation* out) {
  const ObjectKey origin = out->root.value_or(out->subject);
  const bool of_node = origin.kind->builtin_resource() == "nodes";
  const auto all = inquiry::read_standbys(reader.source(), out->subject.ns, reader.options().at);
  if (!all || all->empty()) return;
  const std::set<std::string> claims = claims_behind(reader, out->subject);
  LostSource lost;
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
    out->standbys.push_back(text + automatic_remark(standby.state.automatic) + ".");
    if (is_own && standby.state.phase == standbys::Phase::kAhead)
      out->way_back.advice = standbys::choice_of_copies(object.key(), standby.source);
    if (is_own) note_lost_source(reader, standby, &lost);
  }
  if (!lost.node.empty()) advise_failover(lost, out);
}

std::optional<Repair> find_standby_cause(const diagnosis::Finding& finding, Explanation* out) {
  if (finding.reason == diagnosis::Reason::kStandbyAtRisk) {
    out->evidence = "The status of the VolumeStandby records it.";
    return Repair{.by_hand = "do what the message says; the copies then continue by themselves"};
  }
  if (finding.reason == diagnosis::Reason::kFailoverNeeded) {
    out->fault = Fault::kMachine;
    out->evidence = "The statuses of the VolumeStandby and its source record it.";
    return Repair{};  // note_standbys() adds it
  }
  if (!finding.report.has(diagnosis::Topic::kStaleFiles)) return {};
  out->fault = Fault::kMachine;
  out->evidence = "After a failover, a start with these files would run the application twice.";
  return Repair{.by_hand =
                    "let the node reach the control plane and its standby. Overrule it only if "
                    "these are the files that you want"};
}

}  // namespace kubus::explanation
