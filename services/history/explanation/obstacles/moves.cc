#include "services/history/explanation/obstacles/moves.h"

#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/standby_copies.h"

namespace kubus::explanation {
namespace {

Repair blame_move(Reader& reader, const Object& object, Explanation* out) {
  moves::Move move(object);
  out->message = fmt::format("volumemove/{}: {}", object.name(), move.message);
  out->evidence = "The status of the move records it.";
  if (move.failover && move.phase == moves::kSucceeded) {
    return {.by_hand =
                fmt::format("none; when {} is back, `{}` opens its files with the lost writes",
                            move.source, inquiry::clone_command(move, object.ns()))};
  }
  if (move.failover && move.failover->is_automatic && move.has_ended())
    return {.by_hand = "remove the obstacle; the cluster tries again while the failover is due"};
  if (move.failover && move.has_ended())
    return {.by_hand = fmt::format("remove the obstacle, and run `kubus node failover {}` again",
                                   move.failover->node)};
  if (move.failover) return {.by_hand = "wait until the standby has prepared its copy"};
  if (move.phase == moves::kSucceeded) return {.by_hand = "move the claim back to " + move.source};
  if (move.has_ended())
    return {.by_hand = "remove the obstacle, and run `kubus volume move` again"};
  for (const Change& change : changes_of(reader, object.key())) {
    if (!out->cause && change.type == Change::Type::kCreated)
      convict(change, Certainty::kRecorded,
              "This started the move, and its Pods stop for the last differences.", out);
  }
  return {.by_hand =
              fmt::format("wait, or cancel the move: kubus delete {}", name_in(object.key(), ""))};
}

Repair blame_revert(Reader& reader, const Object& object, Explanation* out) {
  const snapshots::Revert revert(object);
  out->message = fmt::format("volumerevert/{}: {}", object.name(), revert.message);
  out->evidence = "The status of the revert records it.";
  if (revert.has_ended()) return {.by_hand = "choose a snapshot for `kubus volume revert`"};
  for (const Change& change : changes_of(reader, object.key())) {
    if (!out->cause && change.type == Change::Type::kCreated)
      convict(change, Certainty::kRecorded, "This started the revert, which stops the Pods.", out);
  }
  return {.by_hand = "wait until the files have returned"};
}

}  // namespace

std::optional<Repair> describe_revert(Reader& reader, const Object& object, Explanation* out) {
  if (object.kind() == snapshots::revert_kind()) {
    const snapshots::Revert revert(object);
    out->summary = fmt::format("The revert to localsnapshot/{} has the phase {}", revert.snapshot,
                               snapshots::name_of(revert.phase));
    return blame_revert(reader, object, out);
  }
  auto all = inquiry::read_objects(reader.source(),
                                   {&snapshots::revert_kind(), std::string(object.ns()), {}}, "",
                                   "", reader.options().at);
  if (!all) return {};
  for (const Object& one : *all) {
    const snapshots::Revert revert(one);
    if (!revert.has_ended() && snapshots::find_claim(revert.volumes, object.name()) != nullptr)
      return describe_revert(reader, one, out);
  }
  return {};
}

std::optional<Repair> describe_move(Reader& reader, const Object& object, Explanation* out) {
  if (object.kind() == moves::kind()) {
    moves::Move move(object);
    out->summary = move.phase == moves::kSucceeded ? "The files have moved"
                   : move.has_ended()    ? "The move has failed, and the files stay where they were"
                   : move.reason.empty() ? "The files are being moved"
                                         : "The move of the files is stuck";
    if (move.failover && !move.has_ended()) out->summary = "The claims are failing over";
    if (move.failover && move.phase == moves::kSucceeded)
      out->summary = "The claims have failed over";
    return blame_move(reader, object, out);
  }
  // Most claims have no move, so a missing right isn't worth a line.
  auto all = inquiry::read_objects(reader.source(), {&moves::kind(), std::string(object.ns()), {}},
                                   "", "", reader.options().at);
  for (const Object& one : all ? *all : std::vector<Object>()) {
    if (moves::Move move(one); move.is_active() && move.has_claim(object.name()))
      return describe_move(reader, one, out);
  }
  return {};
}

std::optional<Repair> find_move_cause(Reader& reader, const Case& problem, Explanation* out) {
  const diagnosis::Finding& finding = problem.finding;
  auto read = [&](const schema::KindInfo& kind, const std::string& name) {
    return name.empty() ? Object() : reader.get({&kind, finding.subject.ns, name});
  };
  if (const Object revert = read(snapshots::revert_kind(), finding.report.revert))
    return blame_revert(reader, revert, out);
  const Object move = read(moves::kind(), finding.report.move);
  return move ? std::optional(blame_move(reader, move, out)) : std::nullopt;
}

}  // namespace kubus::explanation
