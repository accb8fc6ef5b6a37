#include "cli/volumes/snapshotting.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "cli/objects/command_group.h"
#include "cli/objects/dependent_steps.h"
#include "cli/volumes/lost_writes.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/verdict/watched.h"

namespace kubus::cli {
namespace {

constexpr std::chrono::minutes kMaxSnapshotWait{1}, kHeldAfterRelease{30};

Result<std::set<ObjectKey>> pooled_claims_near(Session& session,
                                               const std::vector<ApplyStep>& steps) {
  std::set<std::string> namespaces;
  for (const ApplyStep& step : steps) namespaces.insert(step.manifest.key.ns);
  namespaces.erase("");
  std::set<ObjectKey> out;
  for (const std::string& ns : namespaces) {
    auto claims = session.list_all(schema::builtin_kind("", "persistentvolumeclaims"), ns, "", "");
    if (!claims && claims.error().code == Code::kForbidden) continue;
    if (!claims) return claims.error();
    for (const Object& claim : claims->items) {
      if (can_have_snapshots(session, claim)) out.insert(claim.key());
    }
  }
  return out;
}

verdict::CommandObjects objects_of_steps(Session& session, std::vector<ApplyStep> steps) {
  // A later status would make an object look changed.
  for (ApplyStep& step : steps) {
    if (auto now = session.get(step.manifest.key); now && step.before) step.before = *now;
  }
  const auto outcomes = dry_run_steps(session, steps, false);
  verdict::CommandObjects out;
  for (size_t i = 0; i < steps.size(); ++i) {
    const ApplyStep& step = steps[i];
    boost::json::value value = step.manifest.value;
    if (step.prunes) value = codec::to_value(step.before.kind(), step.before.bytes());
    if (outcomes[i] && outcomes[i]->verdict == std::string_view("unchanged")) {
      out.unchanged.insert(step.manifest.key);
    } else {
      out.changed[step.manifest.key] = value.as_object();
    }
  }
  return out;
}

// One snapshot has all claims of a Pod, so this command may have taken it already.
Result<Object> snapshot_before_command(Session& session, const ObjectKey& claim, const char* note,
                                       snapshots::Reason reason, bus::Duration held) {
  const auto present = list_snapshots(session, claim.ns);
  if (!present) return present.error();
  for (const Object& one : *present) {
    if (one.annotation(snapshots::kBeforeCommand) == group_of_command(session) &&
        snapshots::find_claim(snapshots::Snapshot(one).volumes, claim.name) != nullptr)
      return one;
  }
  boost::json::object manifest = snapshots::new_snapshot(claim.name, reason);
  make_object(make_object(manifest, "metadata"), "annotations")[snapshots::kBeforeCommand] =
      group_of_command(session);
  make_object(manifest, "spec")["note"] = note;
  make_object(manifest, "spec")["heldUntil"] =
      codec::format_time(session.now_ns() / std::nano::den + held / std::chrono::seconds(1));
  auto taken = take_snapshot(session, claim.ns, manifest, Deadline(session, kMaxSnapshotWait));
  if (!taken) return taken;
  fmt::print(stderr, "localsnapshot/{} has pvc/{} {}\n", taken->name(), claim.name, note);
  if (const std::string risk = snapshots::Snapshot(*taken).message; !risk.empty())
    fmt::print(stderr, "warning: {}. `kubus undo --with-data` is then impossible\n", risk);
  return taken;
}

}  // namespace

Result<Object> take_snapshot(Session& session, const std::string& ns,
                             const boost::json::object& manifest, const Deadline& deadline) {
  kit::WriteOptions options;
  if (text_in(value_in(manifest, "spec"), "reason") != name_of(snapshots::Reason::kManual))
    options.field_manager = snapshots::kReleaseManager;
  auto request = kit::create_request(snapshots::kind(), ns, manifest, options);
  if (!request) return request.error();
  const auto answer = call_aside(session, *std::move(request));
  if (!answer) return answer.error();
  const auto created = inquiry::object_in(*answer, snapshots::kind(), answer->outcome().object());
  if (!created) return created.error();
  Object last = *created;
  (void)await_object(session, created->key(), deadline, [&](const Object& now) {
    if (now) last = now;
    return !now || snapshots::Snapshot(now).phase != snapshots::Phase::kPending;
  });
  const snapshots::Snapshot result(last);
  if (result.phase == snapshots::Phase::kReady) return last;
  (void)call_aside(session, kit::delete_request(last.key(), std::nullopt, {}));
  if (result.phase == snapshots::Phase::kFailed)
    return Error(Code::kInvalid, printable(result.message));
  return Error(Code::kTimeout, "node " + result.node + " hasn't taken the snapshot in time");
}

Result<std::vector<Object>> list_snapshots(Session& session, const std::string& ns) {
  auto page = session.list_all(snapshots::kind(), ns, "", "");
  if (!page && page.error().code == Code::kNotFound)
    return Error(Code::kUnavailable, "the cluster runs an earlier release; run `kubus upgrade`");
  if (!page) return page.error();
  std::ranges::sort(page->items, {}, [](const Object& one) {
    return std::pair(snapshots::Snapshot(one).time, one.revision().value());
  });
  return std::move(page->items);
}

Result<std::set<std::string>> with_lost_writes(Session& session, const std::string& ns,
                                               const std::vector<Object>& all) {
  const auto page = session.list_all(moves::kind(), ns, "", "");
  if (!page) return page.error();
  const std::vector<moves::Move> past(page->items.begin(), page->items.end());
  std::set<std::string> out;
  for (const Object& object : all) {
    const snapshots::Snapshot one(object);
    if (!has_lost_writes(past, one.claim, one.node, one.time)) continue;
    // A standby gets a snapshot only after a round with its writes.
    auto has_id = [&](const Object& other) { return snapshots::Snapshot(other).id == one.id; };
    if (std::ranges::count_if(all, has_id) == 1) out.emplace(object.name());
  }
  return out;
}

bool can_have_snapshots(Session& session, const Object& claim) {
  const std::string name = storage::class_of_claim(claim).value_or("");
  if (!storage::is_bound(claim) || claim.terminating() || name == "local") return false;
  auto request =
      kit::create_request(snapshots::kind(), claim.ns(),
                          snapshots::new_snapshot(claim.name(), snapshots::Reason::kRelease), {});
  if (!request) return false;
  request->dry_run = true;
  const auto tried = session.call(*std::move(request));
  // In the built-in class, a missing right or a limit must stop a release.
  return tried || (name == storage::kSnapshotClass && tried.error().code != Code::kNotFound &&
                   tried.error().message.find(snapshots::kHasNoSnapshots) == std::string::npos);
}

Result<bool> take_release_snapshots(Session& session, const Invocation& call,
                                    const std::vector<ApplyStep>& steps, bus::Duration duration) {
  if (call.options.flag("no-snapshot")) return false;
  auto pooled = pooled_claims_near(session, steps);
  if (!pooled) return pooled.error();
  if (pooled->empty()) return false;
  session.hide_warnings_of_dry_runs();
  const verdict::CommandObjects objects = objects_of_steps(session, steps);
  const auto data = verdict::find_application_data(session, objects);
  if (!data) return data.error();
  const char* note = "before the release";
  for (const auto& entry : objects.changed) {
    if (entry.first.kind->builtin_resource() == "jobs") note = "before the migration";
  }
  auto reason = snapshots::Reason::kRelease;
  bus::Duration held = duration + kHeldAfterRelease;
  // The shells in which somebody looks at the harm must not displace the release's snapshot.
  if (group_of_command(session).starts_with(kit::kAsideGroupPrefix)) {
    note = "before `compose run`";
    reason = snapshots::Reason::kHourly;
    held = duration;
  }
  std::erase_if(*pooled, [&](const ObjectKey& claim) { return !data->claims.contains(claim); });
  for (const ObjectKey& claim : *pooled) {
    auto taken = snapshot_before_command(session, claim, note, reason, held);
    if (!taken) {
      return Error(Code::kInvalid, fmt::format("pvc/{} got no snapshot: {}\n  nothing was changed; "
                                               "--no-snapshot goes on without one",
                                               claim.name, taken.error().message));
    }
  }
  return !pooled->empty();
}

}  // namespace kubus::cli
