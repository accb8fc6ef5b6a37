// The node's part in VolumeReverts.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "agents/kubelet/storage/snapshots/snapshot_keeper.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/storage/standbys.h"

namespace kubus::kubelet {
namespace {

using snapshots::RevertPhase;

bool is_nodes_turn(const snapshots::Revert& revert) {
  return revert.phase == RevertPhase::kStopped || revert.phase == RevertPhase::kReverting;
}

std::string revert_patch(RevertPhase phase, std::string_view message) {
  boost::json::object patch;
  patch["status"] = boost::json::object{{"phase", snapshots::name_of(phase)}, {"message", message}};
  return boost::json::serialize(patch);
}

}  // namespace

bool SnapshotKeeper::is_reverted(const std::string& volume) const {
  for (const auto& [id, record] : records_) {
    if (!record.reverts_to.empty() && record.has_volume(volume)) return true;
  }
  return std::ranges::any_of(reverts_.all(), [&](const auto& entry) {
    const snapshots::Revert revert(entry.second);
    return is_nodes_turn(revert) && !records_.contains(entry.second.uid()) &&
           std::ranges::count(revert.volumes, volume, &snapshots::Volume::name) > 0;
  });
}

bool SnapshotKeeper::start_revert() {
  constexpr std::chrono::milliseconds kCheckUsersEvery{100};
  for (const auto& [key, object] : reverts_.all()) {
    const snapshots::Revert revert(object);
    const std::string uid(object.uid());
    if (!is_nodes_turn(revert) || records_.contains(uid) || failures_.contains(uid)) continue;
    const auto record = record_to_set_aside(object);
    if (!record) {
      fail(object, record.error().message);
      continue;
    }
    const bool waits = std::ranges::any_of(record->volumes, [&](const snapshots::Volume& volume) {
      return edges_.is_in_use(record->ns, volume.claim, files_.volume_path(volume.name));
    });
    if (waits || !writers_of(record->ns, record->volumes).empty() ||
        ports_.clock.now() < ask_store_at_) {
      wake(kCheckUsersEvery);
      continue;
    }
    set_aside(object, *record);
    return true;
  }
  return false;
}

Result<SnapshotRecord> SnapshotKeeper::record_to_set_aside(const Object& object) const {
  const snapshots::Revert revert(object);
  const auto source = records_.find(revert.snapshot_id);
  if (source == records_.end() || source->second.ns != object.ns())
    return Error(Code::kNotFound, "the node no longer has the snapshot " + revert.snapshot);
  SnapshotRecord out{.id = std::string(object.uid()),
                     .ns = std::string(object.ns()),
                     .name = revert.set_aside,
                     .note = "before a revert",
                     .reason = snapshots::Reason::kSetAside,
                     .reverts_to = revert.snapshot_id};
  const Volumes here = bound_volumes(out.ns);
  for (const snapshots::Volume& then : source->second.volumes) {
    const snapshots::Volume* now = snapshots::find_claim(here, then.claim);
    if (now == nullptr || now->name != then.name)
      return Error(Code::kConflict, "pvc/" + then.claim + " was deleted or moved");
    out.volumes.push_back(*now);
  }
  return out;
}

// The volumes are locked from here on, because the object can be deleted at any time.
void SnapshotKeeper::set_aside(const Object& revert, const SnapshotRecord& record) {
  busy_ = true;
  locked_ = record.volumes;
  auto on_permission = [this, revert, record](const Result<Object>& written) {
    busy_ = false;
    if (!written) {
      ports_.log.warn("reverting " + namespaced_name(revert) + ": " + written.error().message);
      ask_store_at_ = ports_.clock.now() + std::chrono::seconds(1);
      locked_.clear();
      return edges_.wake_pods();
    }
    // Setting files aside takes no space, so only the shares of other claims can forbid it. One
    // revert and its undo always have room.
    const auto earlier = std::ranges::count_if(records_, [&](const auto& entry) {
      const SnapshotRecord& other = entry.second;
      return other.reason == record.reason && other.released_at == 0 &&
             other.has_volume(record.volumes.front().name);
    });
    const bool has_room = earlier < 2 || pool_.sizes_are_limits;
    take(record, has_room ? nullptr : room_check(record), [this, revert](const Status& status) {
      if (!status) fail(revert, "the present files can't be set aside: " + status.error().message);
    });
  };
  edges_.client.merge_patch(
      revert.key(), revert_patch(RevertPhase::kReverting, "replacing the files"),
      {.subresource = "status", .uid = record.id}, lifetime_.bind(on_permission));
}

bool SnapshotKeeper::start_finishing() {
  const auto found = std::ranges::find_if(
      records_, [](const auto& entry) { return !entry.second.reverts_to.empty(); });
  if (found == records_.end()) return false;
  locked_ = found->second.volumes;
  run([record = found->second](const SnapshotFiles& files) { return files.finish_revert(record); },
      [this, id = found->first](const Status& status) {
        if (check_or_postpone(status, "finishing a revert")) records_.at(id).reverts_to.clear();
        for (const auto& [key, object] : reverts_.all()) {
          if (object.uid() != id) continue;
          reconciler_.add(namespaced_name(object));
          if (!status) fail(object, "the node tries again: " + status.error().message);
        }
      });
  return true;
}

// Returns nothing until the standby has the reverted files, or has failed to get them.
std::optional<Status> SnapshotKeeper::ask_for_copy(const Object& revert) {
  const std::string uid(revert.uid());
  if (!copies_.try_emplace(uid).second) return copies_.at(uid);
  std::vector<std::string> volumes;
  for (const snapshots::Volume& one : records_.at(uid).volumes) volumes.push_back(one.name);
  edges_.await_standby(
      volumes, lifetime_.bind([this, uid, key = namespaced_name(revert)](const Status& status) {
        if (copies_.contains(uid)) copies_.at(uid) = status;
        reconciler_.add(key);
      }));
  return copies_.at(uid);
}

void SnapshotKeeper::report_revert(kit::Pass& pass, const Object& object) {
  const snapshots::Revert revert(object);
  if (!is_nodes_turn(revert)) return;
  auto report = [&](RevertPhase phase, std::string_view message) {
    if (phase != revert.phase || message != revert.message)
      pass.merge_patch(object.key(), revert_patch(phase, message), "status", object.uid());
  };
  const auto record = records_.find(object.uid());
  const bool has_begun = record != records_.end();
  if (has_begun && record->second.reverts_to.empty()) {
    const std::optional<Status> copy = ask_for_copy(object);
    if (!copy) return report(RevertPhase::kReverting, "updating the standby");
    std::string message = "the earlier files are localsnapshot/" + revert.set_aside;
    if (!*copy) {
      message +=
          fmt::format(". The standby lacks the revert, so {}; see `kubus get volumestandbys`",
                      standbys::kLacksRevert);
    }
    return report(RevertPhase::kSucceeded, message);
  }
  if (const auto failure = failures_.find(object.uid()); failure != failures_.end())
    report(has_begun ? RevertPhase::kReverting : RevertPhase::kFailed, failure->second);
}

}  // namespace kubus::kubelet
