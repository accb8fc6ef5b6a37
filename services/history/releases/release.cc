#include "services/history/releases/release.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/words.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/request.h"

namespace kubus::releases {
namespace {

namespace json = boost::json;

struct OutcomeWords {
  const char *name, *level, *text;
};
constexpr OutcomeWords kOutcomeWords[] = {
    {"Undone", "neutral", "undone"},
    {"PartlyUndone", "warning", "undone in part"},
    {"Watching", "running", "watched by its guard"},
    {"Reverting", "running", "being reverted by its guard"},
    {"Reverted", "bad", "reverted by its guard"},
    {"PartlyReverted", "bad", "reverted in part by its guard"},
    {"NotReverted", "bad", "its guard failed"},
    {"Unproven", "warning", "unproven"},
    {"Kept", "good", "kept by its guard"},
    {"JobFailed", "bad", "its Job failed"},
    {"Failed", "bad", "failed"},
    {"Failed", "bad", "ended before its last step"},
    {"Failed", "bad", "rolled out, but its requests failed"},
    {"RollingOut", "running", "rolling out"},
    {"Replaced", "neutral", "replaced before it was ready"},
    {"Unknown", "neutral", "unknown"},
    {"Unproven", "warning", "rolled out, while requests failed"},
    {"RolledOut", "good", "rolled out, unguarded"},
    {"Applied", "neutral", "applied, unguarded"}};
static_assert(std::size(kOutcomeWords) == static_cast<size_t>(Outcome::kApplied) + 1);

// Returns nullopt if the Guard has ended without judging the release.
std::optional<Outcome> outcome_by(const GuardResult& guard) {
  if (guard.state.empty()) return Outcome::kUnknown;
  if (guard.state == guards::kReverting) return Outcome::kReverting;
  if (!guards::has_ended(guard.state)) return Outcome::kWatching;
  if (guard.state == guards::kReverted)
    return guard.partial ? Outcome::kPartlyReverted : Outcome::kReverted;
  if (guard.reason == "Deleted" || guard.reason == "NoChange") return std::nullopt;
  if (guard.state == guards::kKept) return Outcome::kKept;
  if (guard.reason == "Unproven" || guard.reason == "OtherCause" || guard.reason == "Superseded")
    return Outcome::kUnproven;
  return Outcome::kNotReverted;
}

template <class Items>
json::array array_of(const Items& items) {
  return json::array(items.begin(), items.end());
}

json::object part_json(const Part& part) {
  constexpr std::array kRoles{"workload", "job", "configuration", "other"};
  constexpr std::array kActions{"created", "changed", "deleted"};
  constexpr std::array kStates{"", "Running", "Done", "Failed", "Replaced", "Unknown"};
  json::object out{{"apiVersion", part.key.kind->api_version()},
                   {"kind", part.key.kind->kind},
                   {"namespace", part.key.ns},
                   {"name", part.key.name},
                   {"revision", part.revision},
                   {"change", kActions.at(static_cast<size_t>(part.action))},
                   {"role", kRoles.at(static_cast<size_t>(part.role))}};
  if (part.state != Part::State::kNone) out["state"] = kStates.at(static_cast<size_t>(part.state));
  if (!part.images.empty()) out["images"] = array_of(part.images);
  if (!part.former_images.empty()) out["formerImages"] = array_of(part.former_images);
  return out;
}

// The version before this one may have failed, so the reader has to choose.
std::string helm_advice(const Release& release) {
  auto named = std::ranges::find(release.applications, "helm", &Application::type);
  if (named == release.applications.end()) return "use `helm rollback`";
  return fmt::format("use `helm rollback {0} REVISION -n {1}`; `helm history` lists the revisions",
                     for_shell(named->name), named->ns);
}

}  // namespace

Outcome outcome_of(const Release& release) {
  using State = Part::State;
  auto has = [&](State state, std::optional<Part::Role> role = {}) {
    return std::ranges::any_of(release.parts, [&](const Part& part) {
      return part.state == state && (!role || part.role == role);
    });
  };
  auto has_requests = [&](Part::Requests requests) {
    return std::ranges::count(release.parts, requests, &Part::requests) > 0;
  };
  if (release.undone_at != 0)
    return release.undone_in_part ? Outcome::kPartlyUndone : Outcome::kUndone;
  std::optional<Outcome> judged = release.guard ? outcome_by(*release.guard) : std::nullopt;
  if (judged && judged != Outcome::kKept) return *judged;
  // A Guard doesn't cover the Jobs that Compose starts outside of its transaction.
  if (has(State::kFailed, Part::Role::kJob)) return Outcome::kJobFailed;
  // A confirmation alone has judged nothing.
  const bool is_only_confirmed = release.guard && release.guard->reason == "Confirmed";
  const bool fails = has(State::kFailed) || has_requests(Part::Requests::kFailing);
  if (judged && (!is_only_confirmed || !fails)) return *judged;
  const std::optional<HelmRecord>& helm = release.command.helm;
  if (has(State::kFailed) || (helm && helm->status == "failed")) return Outcome::kFailed;
  if (release.ended_early) return Outcome::kEndedEarly;
  if (fails) return Outcome::kRequestsFail;
  if (has(State::kRunning) || (helm && helm->is_pending())) return Outcome::kRollingOut;
  if (has(State::kReplaced)) return Outcome::kReplaced;
  if (has(State::kUnknown)) return Outcome::kUnknown;
  if (has_requests(Part::Requests::kDoubtful)) return Outcome::kRequestsDoubtful;
  return has(State::kDone, Part::Role::kWorkload) ? Outcome::kRolledOut : Outcome::kApplied;
}

Result<uint64_t> revision_to_undo(const Release& release) {
  const Command& command = release.command;
  Outcome outcome = outcome_of(release);
  if (outcome == Outcome::kUndone)
    return Error(Code::kBadRequest, fmt::format("it was undone at revision {}", release.undone_at));
  if (outcome == Outcome::kReverted) return Error(Code::kBadRequest, "its guard has reverted it");
  if (outcome == Outcome::kReverting) return Error(Code::kBadRequest, "its guard is reverting it");
  if (command.tool == Tool::kHelm) return Error(Code::kBadRequest, helm_advice(release));
  if (keeps_own_record(command.tool))
    return Error(Code::kBadRequest, "revert it in Git, because a sync would overwrite an undo");
  // The undo of a deletion that the command has left to its Guard includes the command.
  const bool was_kept = release.guard && release.guard->state == guards::kKept;
  for (const kit::EventView& write : command.guard_writes) {
    if (was_kept && undo::deletes(write) && object_of(write) != command.guard)
      return write->revision();
  }
  // Any revision selects the entire command, but the plan's headline names its object.
  auto workload = std::ranges::find(release.parts, Part::Role::kWorkload, &Part::role);
  return workload != release.parts.end() ? workload->revision : command.revision();
}

json::object to_json(const Release& release) {
  const Command& command = release.command;
  const kit::EventView& first = command.changes.front();
  const OutcomeWords& words = kOutcomeWords[static_cast<size_t>(outcome_of(release))];
  std::vector<uint64_t> revisions = command.revisions();
  json::object out{{"revision", command.revision()},
                   {"lastRevision", revisions.back()},
                   {"time", codec::format_micro_time(first->time() / 1000)},
                   {"author", inquiry::author_name(first)},
                   {"byPerson", inquiry::by_person(first)},
                   {"tool", name_of(command.tool)},
                   {"outcome", words.name},
                   {"outcomeText", words.text},
                   {"level", words.level}};
  if (!release.commit.hash.empty())
    out.insert({{"commit", release.commit.hash}, {"dirty", release.commit.dirty}});
  if (command.helm) out["helmRevision"] = command.helm->version;
  if (command.guard && release.guard) {
    out["guard"] = {{"namespace", command.guard->ns},
                    {"name", command.guard->name},
                    {"state", release.guard->state},
                    {"reason", release.guard->reason}};
  }
  if (auto undone = undo::undone_by(first)) out["undoes"] = undone->first;
  if (release.undone_at != 0) out["undoneAt"] = release.undone_at;
  if (auto undo = revision_to_undo(release)) {
    out["undo"] = *undo;
  } else if (keeps_own_record(command.tool)) {
    out["advice"] = undo.error().message;
  }
  json::array& applications = out["applications"].emplace_array();
  for (const Application& one : release.applications)
    applications.push_back({{"type", one.type}, {"namespace", one.ns}, {"name", one.name}});
  json::array& changes = out["changes"].emplace_array();
  for (const Part& part : release.parts) changes.push_back(part_json(part));
  out["revisions"] = array_of(revisions);
  return out;
}

}  // namespace kubus::releases
