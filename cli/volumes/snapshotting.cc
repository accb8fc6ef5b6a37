#include "cli/volumes/snapshotting.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "cli/objects/command_group.h"
#include "cli/volumes/lost_writes.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli {

Result<Object> take_snapshot(Session& session, const std::string& ns,
                             const boost::json::object& manifest, const Deadline& deadline) {
  kit::WriteOptions options;
  if (text_in(value_in(manifest, "spec"), "reason") != name_of(snapshots::Reason::kManual))
    options.field_manager = snapshots::kReleaseManager;
  auto request = kit::create_request(snapshots::kind(), ns, manifest, options);
  if (!request) return request.error();
  const auto answer = call_without_undo(session, *std::move(request));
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
  (void)call_without_undo(session, kit::delete_request(last.key(), std::nullopt, {}));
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

}  // namespace kubus::cli
