// Keeps the LocalSnapshots of a node and the records on its disk alike.
#include <algorithm>
#include <boost/json/serialize.hpp>

#include "agents/kubelet/storage/snapshots/snapshot_keeper.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/standbys.h"

namespace kubus::kubelet {
namespace {

// An id alone mustn't reach the files of another namespace, or change how long they stay.
bool stands_for(const Object& object, const SnapshotRecord& record) {
  if (!object || object.ns() != record.ns || object.name() != record.name) return false;
  const snapshots::Snapshot snapshot(object);
  return snapshot.id == record.id && snapshot.reason == record.reason;
}

void write_snapshot_status(kit::Pass& pass, const Object& object, boost::json::object status) {
  boost::json::object patch;
  patch["status"] = std::move(status);
  pass.merge_patch(object.key(), boost::json::serialize(patch), "status", object.uid());
}

}  // namespace

void SnapshotKeeper::reconcile(kit::Pass& pass) {
  std::string_view name = pass.key();
  const std::string_view ns = take_until(&name, '/');
  const Object object = snapshots_.find(ns, name);
  bool has_files = false;
  for (const auto& [id, record] : records_) {
    if (record.ns != ns || record.name != name) continue;
    if (stands_for(object, record)) {
      has_files = true;
      report_ready(pass, object, record);
    } else if (record.uid.empty()) {
      create_object(pass, record);
    } else if (record.released_at == 0) {
      explain_absence(pass, record);
    }
  }
  if (object && !has_files) report_without_files(pass, object);
  if (const Object revert = reverts_.find(ns, name)) report_revert(pass, revert);
}

bool SnapshotKeeper::has_bound_claim(const SnapshotRecord& record) const {
  const std::string& volume = record.volumes.front().name;
  return std::ranges::count(bound_volumes(record.ns), volume, &snapshots::Volume::name) > 0;
}

// A later namespace with the same name gets the files only with their claim, as by an undo.
void SnapshotKeeper::adopt(kit::Pass& pass, const Object& object, const SnapshotRecord& record) {
  auto accept = [this, object](SnapshotRecord adopted) {
    adopted.uid = object.uid();
    adopted.listed_at = ports_.clock.wall_seconds();
    adopted.listed_revision = static_cast<int64_t>(object.revision().value());
    update(adopted);
  };
  if (has_bound_claim(record)) return accept(record);
  pass.again_after(std::chrono::seconds(2));
  edges_.client.get({backups::system_namespace().kind, "", record.ns},
                    lifetime_.bind([this, accept, id = record.id](const Result<Object>& ns) {
                      if (!ns || !records_.contains(id)) return;
                      if (ns->meta().creation_timestamp() <= records_.at(id).time)
                        accept(records_.at(id));
                    }));
}

void SnapshotKeeper::report_ready(kit::Pass& pass, const Object& object, SnapshotRecord record) {
  if (record.uid != object.uid()) return adopt(pass, object, record);
  const snapshots::Snapshot snapshot(object);
  record.held_until = snapshot.held_until;
  record.released_at = 0;
  update(record);
  if (snapshot.phase == snapshots::Phase::kReady) return;
  boost::json::value message;
  if (snapshots::is_automatic(record.reason) && pool_.pressure == PoolPressure::kShort)
    message = "its pool is nearly full, so the node may delete it at any moment";
  write_snapshot_status(pass, object,
                        {{"phase", snapshots::name_of(snapshots::Phase::kReady)},
                         {"message", message},
                         {"time", codec::format_time(record.time)},
                         {"volumes", snapshots::value_of(record.volumes)}});
}

void SnapshotKeeper::report_without_files(kit::Pass& pass, const Object& object) {
  constexpr int64_t kShowFailureSeconds = 3600;
  const snapshots::Snapshot snapshot(object);
  const bool is_new = snapshot.id == object.uid() && snapshot.phase != snapshots::Phase::kReady;
  const auto failure = failures_.find(object.uid());
  const bool has_failed = failure != failures_.end();
  if (is_new && snapshot.phase == snapshots::Phase::kPending && !has_failed) return;

  if (snapshots::is_automatic(snapshot.reason) && !object.terminating()) {
    const int64_t age =
        ports_.clock.wall_seconds() - object.meta().creation_timestamp().value_or(0);
    if (!is_new || age >= kShowFailureSeconds) return pass.remove(object.key(), object.uid());
    pass.again_after(std::chrono::seconds(kShowFailureSeconds - age));
  }
  if (snapshot.phase == snapshots::Phase::kFailed) return;
  write_snapshot_status(
      pass, object,
      {{"phase", snapshots::name_of(snapshots::Phase::kFailed)},
       {"message", has_failed ? failure->second : "its node doesn't have its files"}});
}

// The namespace may be a new one with the same name, so only its claim proves who owns the files.
// For a claim that has left this node, the store checks that.
void SnapshotKeeper::create_object(kit::Pass& pass, SnapshotRecord record) {
  constexpr std::chrono::seconds kAwaitClaim{10};
  constexpr size_t kUniqueDigits = 8;
  const snapshots::Volume& first = record.volumes.front();
  if (!has_bound_claim(record) && !record.has_left) return pass.again_after(kAwaitClaim);
  if (snapshots_.find(record.ns, record.name)) {
    record.name =
        snapshots::name_prefix(first.claim) + ports_.random.uuid().substr(0, kUniqueDigits);
    return update(record);
  }
  boost::json::object object = snapshots::new_snapshot(first.claim, record.reason);
  object["metadata"].emplace_object()["name"] = record.name;
  if (record.has_left)
    make_object(make_object(object, "metadata"), "annotations")[standbys::kFilesOf] = first.name;
  make_object(object, "spec")["id"] = record.id;
  make_object(object, "spec")["note"] = record.note;
  pass.create(snapshots::kind(), record.ns, object);
}

// Either somebody has deleted the object, or the cluster was restored to a time before it.
void SnapshotKeeper::explain_absence(kit::Pass& pass, const SnapshotRecord& record) {
  constexpr std::chrono::seconds kAskAgain{10};
  pass.again_after(kAskAgain);
  auto on_system = [this, before = record](const Result<Object>& system) {
    const auto found = records_.find(before.id);
    if (!system || found == records_.end() || found->second != before) return;
    if (stands_for(snapshots_.find(before.ns, before.name), before)) return;
    SnapshotRecord now = before;
    if (now.listed_at <= backups::restored_at(*system) &&
        std::cmp_greater(now.listed_revision, backups::restored_revision(*system))) {
      now.uid.clear();
    } else {
      now.released_at = ports_.clock.wall_seconds();
    }
    update(now);
  };
  edges_.client.get(backups::system_namespace(), lifetime_.bind(on_system));
}

void SnapshotKeeper::update(const SnapshotRecord& record) {
  if (std::exchange(records_.at(record.id), record) == record) return;
  unsaved_.insert(record.id);
  reconciler_.add(record.ns + "/" + record.name);
  wake();
}

void SnapshotKeeper::fail(const Object& object, const std::string& why) {
  constexpr size_t kMaxMessageBytes = 900;
  failures_[std::string(object.uid())] = clipped_to_bytes(printable(why), kMaxMessageBytes);
  reconciler_.add(namespaced_name(object));
}

}  // namespace kubus::kubelet
