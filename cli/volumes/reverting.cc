#include "cli/volumes/reverting.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/request_group.h"
#include "bus/kit/requests.h"
#include "cli/objects/rollouts.h"
#include "cli/volumes/snapshotting.h"
#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/past.h"
#include "services/history/undo/release_snapshots.h"
#include "services/history/undo/undo.h"
#include "services/history/verdict/watched.h"

namespace kubus::cli {
namespace {

constexpr const char* kLacksSnapshot = "no snapshot has its files from before the command";

Result<std::vector<Object>> pods_of_volumes(Session& session, std::string_view ns,
                                            const std::vector<snapshots::Volume>& volumes) {
  auto all = session.list_all(schema::builtin_kind("", "pods"), std::string(ns), "", "");
  if (!all) return all.error();
  auto is_among = [&](const auto& used) { return find_claim(volumes, used.name) != nullptr; };
  std::erase_if(all->items, [&](const Object& pod) {
    return pods::is_finished(pod) || std::ranges::none_of(storage::claims_of(pod), is_among);
  });
  return std::move(all->items);
}

bool is_ready_again(Session& session, const std::string& ns, const snapshots::Revert& revert) {
  for (const std::string& entry : revert.workloads) {
    const size_t slash = entry.find('/');
    const auto* kind = session.kinds().by_resource("apps", entry.substr(0, slash));
    if (kind == nullptr) continue;
    const auto now = current_value(session, {kind, ns, entry.substr(slash + 1)});
    if (!now || !now->is_object()) continue;
    const Progress progress = progress_of(*kind, now->get_object());
    if (!progress.complete && !progress.failed) return false;
  }
  const auto users = pods_of_volumes(session, ns, revert.volumes);
  return users && std::ranges::all_of(*users, [](const Object& pod) {
           return !pod.terminating() &&
                  status_of_condition(pod.as<core::v1::Pod>()->status(), "Ready") == "True";
         });
}

// Returns the snapshots that the command has taken first, or that its reverts have set aside.
Result<std::vector<Object>> snapshots_before(Session& session, const Events& command,
                                             std::vector<std::string>* notes) {
  std::map<std::string, std::set<std::string>> set_aside;  // by namespace
  for (const kit::EventView& change : command) {
    const ObjectKey key = verdict::key_of_change(change);
    std::set<std::string>& names = set_aside[key.ns];
    if (*key.kind != snapshots::revert_kind() || change->type() != wire::EventType::Added) continue;
    const auto revert = past_value(session, key, change.revision());
    if (!revert) return revert.error();
    names.insert(string_in(value_in(*revert, "status"), "setAside"));
  }
  set_aside.erase("");
  const std::string_view id = text_of(command.front()->request_id());
  std::vector<Object> out;
  for (auto& [ns, names] : set_aside) {
    const auto all = list_snapshots(session, ns);
    if (!all) return all.error();
    for (const Object& one : *all) {
      if (snapshots::Snapshot(one).phase != snapshots::Phase::kReady) continue;
      if (names.erase(std::string(one.name())) > 0) {
        out.push_back(one);
      } else if (undo::precedes_request(one, id)) {
        out.push_back(undo::before_first_try(one, *all));
        if (out.back().name() == one.name()) continue;
        notes->push_back(fmt::format(
            "An earlier try of this release has failed, so pvc/{0} returns to before that. `kubus "
            "volume revert {0} --to {1} -n {2}` returns only to before this try.",
            snapshots::Snapshot(one).claim, one.name(), ns));
      }
    }
    if (names.empty()) continue;
    return Error(Code::kNotFound, fmt::format("localsnapshot/{} is missing: its revert hasn't "
                                              "succeeded, or it was deleted; nothing was undone",
                                              *names.begin()));
  }
  return out;
}

Result<verdict::ApplicationData> data_of_command(Session& session, const Events& command) {
  verdict::CommandObjects objects;
  for (const kit::EventView& change : command) {
    const ObjectKey key = verdict::key_of_change(change);
    const auto value = past_value(session, key, change.revision());
    if (value && value->is_object()) objects.changed[key] = value->get_object();
  }
  return verdict::find_application_data(session, objects);
}

Error without_snapshots(const UndoPlan& plan, const std::set<ObjectKey>& claims) {
  std::string text = fmt::format(
      "no snapshot has the files from before revision {}, so nothing "
      "was undone; `kubus volume snapshots` lists the others",
      plan.revision);
  for (const ObjectKey& claim : claims) text += "\n  pvc/" + claim.name + " can't return";
  if (const auto undone = undone_by(plan.request.front())) {
    text += fmt::format(
        "\n  That revision is an undo. To add the files to it: kubus undo {} "
        "--with-data",
        undone->first);
  }
  return {Code::kNotFound, text};
}

// Refuses a plan after which the undone release could run, and repeats no command that ends.
Status review_steps(std::vector<UndoStep>* steps) {
  for (UndoStep& step : *steps) {
    if (step.lost && step.key.kind->group == "apps") {
      return Error(Code::kInvalid,
                   fmt::format("{} can't return, so nothing was undone: {}",
                               typed_name(*step.key.kind, step.key.name), step.note));
    }
    if (step.key.kind->builtin_resource() == "persistentvolumeclaims" &&
        step.action == UndoStep::Action::kPatch && !value_in(step.body, "spec").is_null())
      step = {.key = step.key, .note = "a claim can't shrink"};
    const bool ends = step.key.kind->builtin_resource() == "jobs" ||
                      text_in(value_in(step.body, "spec"), "restartPolicy") == "Never";
    if (ends && step.action == UndoStep::Action::kCreate)
      step = {.key = step.key, .note = "its work returns with the files"};
  }
  return {};
}

// Returns a sentence for each command that the reverts end. Nothing would replace other bare Pods.
Result<std::vector<std::string>> review_workloads(Session& session, std::vector<ObjectKey>* all) {
  std::vector<std::string> out;
  for (const ObjectKey& key : std::exchange(*all, {})) {
    const auto now = current_value(session, key);
    if (!now) return now.error();
    const std::string name = typed_name(*key.kind, key.name);
    const boost::json::value& spec = value_in(*now, "spec");
    if (flag_in(spec, "paused"))
      return Error(Code::kInvalid, name + " is paused, so nothing was undone; resume it first");
    const bool is_pod = key.kind->builtin_resource() == "pods";
    if (is_pod && (now->is_null() || text_in(spec, "restartPolicy") == "Always")) continue;
    all->push_back(key);
    const bool ends = is_pod || key.kind->builtin_resource() == "jobs";
    if ((ends && !now->is_null() && !has_finished(*key.kind, *now)) ||
        !array_in(value_in(*now, "status"), "active").empty())
      out.push_back("The present run of " + name + " is deleted.");
  }
  return out;
}

// Whether the latest revert of its claim goes to this snapshot.
bool is_reverted_to(const Object& snapshot, Session& session) {
  const auto latest =
      latest_revert(session, std::string(snapshot.ns()), snapshots::Snapshot(snapshot).claim);
  if (!latest) return false;
  const snapshots::Revert revert(*latest);
  return revert.snapshot == snapshot.name() && revert.phase != snapshots::RevertPhase::kFailed;
}

Status check_not_lost(Session& session, const Object& snapshot) {
  const std::string ns(snapshot.ns());
  const auto all = list_snapshots(session, ns);
  const auto lost = all ? with_lost_writes(session, ns, *all) : all.error();
  if (!lost) return lost.error();
  if (!lost->contains(std::string(snapshot.name()))) return {};
  return Error(Code::kConflict,
               fmt::format("localsnapshot/{} may have writes that a failover has lost, so nothing "
                           "was undone; `kubus volume clone` and `revert` accept its name",
                           snapshot.name()));
}

// The claim may have left the snapshot's node for one without a copy.
bool can_revert_to(Session& session, const Object& snapshot) {
  const UndoStep step = revert_step(session, snapshot, {});
  auto request = kit::create_request(*step.key.kind, step.key.ns, step.body, {});
  if (!request) return false;
  request->dry_run = true;
  return session.call(*std::move(request)).ok() && check_not_lost(session, snapshot).ok();
}

// `last` skips a one-off command, which may be the migration that the user means.
Status check_no_later_run(Session& session, const Object& snapshot, uint64_t revision) {
  const auto all = list_snapshots(session, std::string(snapshot.ns()));
  if (!all) return all.error();
  const std::string claim = snapshots::Snapshot(snapshot).claim;
  for (auto one = all->rbegin(); one != all->rend() && one->name() != snapshot.name(); ++one) {
    const std::string_view mark = one->annotation(snapshots::kBeforeCommand).value_or("");
    if (!mark.starts_with(kit::kNoUndoGroupPrefix) ||
        !find_claim(snapshots::Snapshot(*one).volumes, claim))
      continue;
    return Error(
        Code::kInvalid,
        fmt::format("`compose run` has followed the last change, so choose how far to go back:\n"
                    "  before that run: kubus volume revert {} --to {} -n {}\n"
                    "  before the change: kubus undo {} --with-data",
                    claim, one->name(), one->ns(), revision));
  }
  return {};
}

}  // namespace

Result<Object> latest_revert(Session& session, const std::string& ns, const std::string& claim) {
  auto all = session.list_all(snapshots::revert_kind(), ns, "", "");
  if (!all) return all.error();
  std::ranges::sort(all->items, std::greater<>(), &Object::revision);
  for (const Object& one : all->items) {
    if (find_claim(snapshots::Revert(one).volumes, claim) != nullptr) return one;
  }
  return Error(Code::kBadRequest, "usage: kubus volume revert CLAIM --to SNAPSHOT|TIME");
}

UndoStep revert_step(Session& session, const Object& snapshot,
                     const std::vector<ObjectKey>& workloads) {
  constexpr size_t kSuffix = 5;
  const std::string prefix = snapshots::name_prefix(snapshots::Snapshot(snapshot).claim);
  const ObjectKey key{&snapshots::revert_kind(), std::string(snapshot.ns()),
                      prefix + session.host().ports().random.suffix(kSuffix)};
  boost::json::object body;
  // With generateName, the cluster deletes it after a week.
  body["metadata"] = boost::json::object{{"name", key.name}, {"generateName", prefix}};
  boost::json::object& spec = make_object(body, "spec");
  spec["snapshot"] = snapshot.name();
  for (const ObjectKey& one : workloads) {
    if (one.ns == key.ns)
      make_array(spec, "workloads").emplace_back(one.kind->resource + "/" + one.name);
  }
  return {.action = UndoStep::Action::kCreate, .key = key, .body = std::move(body)};
}

std::vector<std::string> revert_sentences(Session& session, const Object& object) {
  const snapshots::Snapshot snapshot(object);
  const int64_t then = snapshot.time * std::nano::den, now = session.now_ns();
  const std::string age = time_ago(then, std::max<int64_t>(now, then + 2 * std::nano::den));
  std::string when = short_time(then, now);
  if (!snapshot.note.empty()) when += ", " + printable(snapshot.note);
  std::vector<std::string> out;
  for (const snapshots::Volume& volume : snapshot.volumes) {
    out.push_back(fmt::format("pvc/{} returns to {}. The writes of the last {} are set aside.",
                              volume.claim, when, age.substr(0, age.rfind(' '))));
  }
  const auto users = pods_of_volumes(session, object.ns(), snapshot.volumes);
  if (!users) return out;
  for (const Object& pod : *users) {
    if (controller_reference(pod) == nullptr)
      out.push_back(fmt::format("pod/{} is deleted, and no controller replaces it.", pod.name()));
  }
  return out;
}

Status await_revert(Session& session, const ObjectKey& key, const Deadline& deadline, FILE* out) {
  std::optional<snapshots::Revert> last;
  std::string shown;
  auto say = [&](const std::string& line) {
    if (std::exchange(shown, line) == line || line.empty()) return;
    fmt::print(out, "volumerevert/{}: {}\n", key.name, printable(line));
    std::fflush(out);
  };
  Status ended = await_object(session, key, deadline, [&](const Object& object) {
    if (!object || last.emplace(object).has_ended()) return true;
    say(last->message);
    return false;
  });
  if (!ended) {
    ended.error().message +=
        fmt::format("; the revert continues, and `kubus volume revert {} -n {}` follows it",
                    last ? last->volumes.at(0).claim : "CLAIM", key.ns);
    return ended;
  }
  if (!last || !last->has_ended()) return Error(Code::kConflict, "the revert was deleted");
  if (last->phase == snapshots::RevertPhase::kFailed)
    return Error(Code::kConflict, "the revert has failed: " + printable(last->message));
  say("the files have returned; localsnapshot/" + last->set_aside + " has the later writes");
  if (last->message.find(standbys::kLacksRevert) != std::string::npos) say(last->message);
  const Deadline limit(session, std::chrono::minutes(10));
  while (pause(session, std::chrono::milliseconds(250), deadline) && !limit.passed()) {
    if (!is_ready_again(session, key.ns, *last)) continue;
    say("the Pods are ready");
    return {};
  }
  return Error(Code::kTimeout, "the Pods aren't ready yet; see `kubus why -n " + key.ns + "`");
}

Result<uint64_t> revision_behind_guard(Session& session, uint64_t revision) {
  const auto changes = changes_with(session, revision, UndoScope::kRequest);
  if (!changes) return changes.error();
  const kit::EventView& last = changes->back();
  const auto key = guards::guard_behind(text_of(last->actor()), text_of(last->source()));
  if (!key) return revision;
  const auto guard = past_value(session, *key, last.revision());
  if (!guard) return guard.error();
  // The deletions that a Guard has kept bring their command along.
  const boost::json::value& status = value_in(*guard, "status");
  if (text_in(status, "state") == guards::kKept) return revision;
  return static_cast<uint64_t>(number_in(status, "firstRevision"));
}

Status add_reverts(Session& session, bool is_last, UndoPlan* plan) {
  const auto found = snapshots_before(session, plan->request, &plan->files);
  if (!found) return found.error();
  auto data = data_of_command(session, plan->request);
  if (!data) return data.error();
  if (found->empty()) return without_snapshots(*plan, data->claims);
  if (Status s = review_steps(&plan->steps); !s) return s;
  for (const UndoStep& step : plan->steps) {
    if (step.action == UndoStep::Action::kDelete) data->claims.erase(step.key);
  }
  const schema::KindInfo& claims = schema::builtin_kind("", "persistentvolumeclaims");
  const auto ended = review_workloads(session, &data->workloads);
  if (!ended) return ended.error();
  const bool changes_objects = has_steps(*plan);
  for (const Object& snapshot : *found) {
    if (is_last) {
      if (Status s = check_no_later_run(session, snapshot, plan->revision); !s) return s;
    }
    if (Status s = check_not_lost(session, snapshot); !s) return s;
    const snapshots::Snapshot fields(snapshot);
    for (const snapshots::Volume& volume : fields.volumes)
      data->claims.erase({&claims, std::string(snapshot.ns()), volume.claim});
    // A repeated command must not set the good writes aside.
    if (!changes_objects && is_reverted_to(snapshot, session)) {
      plan->files.push_back(
          fmt::format("pvc/{0} has its revert already. `kubus volume revert {0} -n {1}` follows "
                      "it, and repeats it with `--to {2}`.",
                      fields.claim, snapshot.ns(), snapshot.name()));
      continue;
    }
    plan->steps.push_back(revert_step(session, snapshot, data->workloads));
    std::ranges::move(revert_sentences(session, snapshot), std::back_inserter(plan->files));
  }
  if (has_steps(*plan)) plan->files.insert(plan->files.end(), ended->begin(), ended->end());
  for (const ObjectKey& key : data->claims) {
    const auto claim = session.get(key);
    if (!claim || !storage::is_bound(*claim)) continue;
    if (can_have_snapshots(session, *claim)) {
      plan->steps.push_back(lost_step(key, kLacksSnapshot));
    } else {
      plan->files.push_back("pvc/" + key.name + " keeps its files: its class has no snapshots.");
    }
  }
  return {};
}

std::string hint_at_data(Session& session, const UndoPlan& plan) {
  if (!plan.files.empty() || plan.request.empty() || plan.scope == UndoScope::kAuthor) return "";
  std::vector<std::string> notes;
  const auto found = snapshots_before(session, plan.request, &notes);
  if (!found) return "";
  auto is_usable = [&](const Object& one) { return can_revert_to(session, one); };
  if (!std::ranges::all_of(*found, is_usable)) return "";
  std::string out;
  for (const Object& object : *found) {
    if (!has_steps(plan) && is_reverted_to(object, session)) continue;
    const snapshots::Snapshot one(object);
    for (const snapshots::Volume& volume : one.volumes) {
      out += fmt::format(
          "! The files stay. `kubus undo {} --with-data` also returns pvc/{} to {}.\n",
          plan.revision, volume.claim, short_time(one.time * std::nano::den, session.now_ns()));
    }
  }
  return out;
}

Status renew_steps(Session& session, UndoPlan* plan) {
  auto again = plan_undo(session, plan->revision);
  if (!again) return again.error();
  if (plan->undone_at || again->data_losses != plan->data_losses)
    return Error(Code::kInvalid, "the plan is outdated; look at a new one");
  if (Status s = review_steps(&again->steps); !s) return s;
  std::ranges::copy_if(plan->steps, std::back_inserter(again->steps), [](const UndoStep& step) {
    return *step.key.kind == snapshots::revert_kind() || step.note == kLacksSnapshot;
  });
  again->files = plan->files;
  *plan = *std::move(again);
  return {};
}

}  // namespace kubus::cli
