#include "agents/kubelet/storage/snapshots/snapshot_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {

Result<SnapshotRecords> SnapshotFiles::recover() const {
  const auto ids = subdirectories_of(pool_.snapshots());
  if (!ids) return ids.error();
  (void)remove_folder(backup_path(""));
  SnapshotRecords out;
  for (const std::string& id : *ids) {
    const std::string file = pool_.record(id);
    if (::access(file.c_str(), F_OK) != 0 && errno == ENOENT) {
      (void)remove_folder(folder_of(id));
      continue;
    }
    auto record = read_record(read_or_empty(file));
    if (record && record->id == id) out[id] = *std::move(record);
  }
  return out;
}

Result<PoolSurvey> SnapshotFiles::survey(const Volumes& bound, const Volumes& copies,
                                         const SnapshotRecords& set_aside) const {
  if (!exists(pool_.volumes())) return Error(Code::kUnavailable, "the pool isn't mounted");
  auto live = subdirectories_of(pool_.volumes());
  if (!live) return live.error();
  const auto space = subvolumes_->space_of(pool_.root());
  if (!space) return space.error();
  PoolSurvey out{.volumes = *std::move(live),
                 .space = *space,
                 .sizes_are_limits = exists(pool_.limits_mark())};
  auto bytes_of = [this](const std::string& path) {
    return btrfs::or_zero(subvolumes_->referenced_bytes(path));
  };
  std::vector<ClaimUse> uses;
  uses.reserve(bound.size() + copies.size());
  for (const snapshots::Volume& volume : bound)
    uses.push_back({volume.bytes, bytes_of(volume_path(volume.name))});
  // A standby's copy is rewritten with its source, and a failover makes it a claim.
  const auto rounds = list_subvolumes(pool_, PoolArea::kRounds);
  if (!rounds) return rounds.error();
  for (const snapshots::Volume& copy : copies) {
    ClaimUse& use = uses.emplace_back(ClaimUse{.size = copy.bytes});
    for (const Subvolume& round : *rounds) {
      if (round.volume == copy.name) use.used = std::max(use.used, bytes_of(round.path));
    }
  }
  for (const Subvolume& round : *rounds)
    out.round_bytes[round.volume] += btrfs::or_zero(subvolumes_->exclusive_bytes(round.path));
  out.pressure = pressure_of(*space, uses);
  // A volume can return to its standby, where its snapshots are then of use again.
  if (auto names = subdirectories_of(pool_.rounds())) out.volumes.merge(*names);
  for (const auto& [id, record] : set_aside) {
    for (const snapshots::Volume& volume : record.volumes)
      out.set_aside_bytes[id] +=
          btrfs::or_zero(subvolumes_->exclusive_bytes(folder_of(id) + volume.name));
  }
  return out;
}

// The sync comes first, so that little is left to write while the containers are frozen.
Status SnapshotFiles::take_into(const std::string& folder, const Volumes& volumes,
                                const Containers& writers) const {
  if (Status s = make_directories(folder, 0700); !s) return s;
  if (Status s = subvolumes_->sync(pool_.root()); !s) return s;
  return subvolumes_->while_frozen(writers, [&]() -> Status {
    for (const snapshots::Volume& volume : volumes) {
      const Status s = subvolumes_->create_snapshot(volume_path(volume.name), folder + volume.name);
      if (!s) return Error(s.error().code, "pvc/" + volume.claim + ": " + s.error().message);
    }
    return {};
  });
}

Status SnapshotFiles::copy_round(const SnapshotRecord& record) const {
  Status s = make_directories(folder_of(record.id), 0700);
  for (const snapshots::Volume& volume : record.volumes) {
    const std::string round = pool_.rounds_of(volume.name) + record.id;
    if (s) s = subvolumes_->create_snapshot(round, folder_of(record.id) + volume.name);
  }
  return s;
}

Status SnapshotFiles::take(const SnapshotRecord& record, const Containers& writers) const {
  if (exists(pool_.record(record.id)))
    return Error(Code::kAlreadyExists, "the record in " + folder_of(record.id) + " is damaged");
  Status taken = record.is_round ? copy_round(record)
                                 : take_into(folder_of(record.id), record.volumes, writers);
  if (taken) taken = save(record);
  if (!taken) (void)remove(record.id, /*awaits_space=*/false);
  return taken;
}

Status SnapshotFiles::save(const SnapshotRecord& record) const {
  if (Status s = write_file(pool_.record(record.id), record_text(record)); !s) return s;
  return sync_directory(folder_of(record.id));
}

Status SnapshotFiles::remove_folder(const std::string& folder) const {
  const auto names = subdirectories_of(folder);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    if (Status s = subvolumes_->remove(folder + name); !s) return s;
  }
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  return {};
}

Status SnapshotFiles::remove(const std::string& id, bool awaits_space) const {
  const std::string record = pool_.record(id);
  if (::unlink(record.c_str()) != 0 && errno != ENOENT) return errno_error(record);
  if (Status s = remove_folder(folder_of(id)); !s) return s;
  // A record that came back after a power cut could start a revert that has failed.
  if (Status s = subvolumes_->sync(pool_.root()); !s) return s;
  if (awaits_space) subvolumes_->await_deletions(pool_.root());
  return {};
}

Status SnapshotFiles::finish_revert(SnapshotRecord set_aside) const {
  const std::string spare = folder_of(set_aside.id) + ".exchanged";
  for (const snapshots::Volume& volume : set_aside.volumes) {
    const std::string source = folder_of(set_aside.reverts_to) + volume.name;
    const std::string live = volume_path(volume.name);
    const int64_t quota = volume.bytes * storage::kQuotaFactor;
    if (Status s = subvolumes_->remove(spare); !s) return s;
    if (Status s = subvolumes_->create_clone(source, spare, quota); !s) return s;
    if (::renameat2(AT_FDCWD, spare.c_str(), AT_FDCWD, live.c_str(), RENAME_EXCHANGE) != 0)
      return errno_error("can't replace " + live);
  }
  if (Status s = subvolumes_->remove(spare); !s) return s;
  if (Status s = subvolumes_->sync(pool_.root()); !s) return s;
  set_aside.reverts_to.clear();
  return save(set_aside);
}

Status SnapshotFiles::take_for_backup(const Volumes& volumes, const Containers& writers) const {
  if (Status s = remove_for_backup(volumes); !s) return s;
  return take_into(backup_path(""), volumes, writers);
}

Status SnapshotFiles::remove_for_backup(const Volumes& volumes) const {
  for (const snapshots::Volume& volume : volumes) {
    if (Status s = subvolumes_->remove(backup_path(volume.name)); !s) return s;
  }
  return {};
}

bool SnapshotFiles::has_changed(const std::string& volume, const std::string& id) const {
  return !subvolumes_->sync(pool_.root()) ||
         subvolumes_->has_changed(volume_path(volume), folder_of(id) + volume);
}

bool SnapshotFiles::has_same_files(const std::string& volume, const std::string& id) const {
  if (has_changed(volume, id)) return false;
  const auto now = subvolumes_->digest(volume_path(volume));
  const auto then = subvolumes_->digest(folder_of(id) + volume);
  return now && then && *now == *then;
}

Status SnapshotFiles::check_room(const SnapshotRecord& wanted, const Volumes& all,
                                 const SnapshotRecords& records) const {
  if (Status s = subvolumes_->sync(pool_.root()); !s) return s;
  const auto space = subvolumes_->space_of(pool_.root());
  if (!space) return space.error();
  auto bytes_of = [this](const std::string& subvolume) {
    return btrfs::or_zero(subvolumes_->referenced_bytes(subvolume));
  };
  std::vector<VolumeRoom> rooms;
  for (const snapshots::Volume& volume : all) {
    VolumeRoom room{.capacity = volume.bytes,
                    .used = bytes_of(volume_path(volume.name)),
                    .is_taken = wanted.has_volume(volume.name)};
    for (const auto& [id, record] : records) {
      const bool pins = !snapshots::is_automatic(record.reason) && record.released_at == 0;
      if (!pins || !room.is_taken || record.ns != wanted.ns) continue;
      for (const snapshots::Volume& then : record.volumes) {
        // The namespace's former claims have no share of their own any more.
        if (then.name == volume.name || !exists(volume_path(then.name)))
          room.pinned += bytes_of(folder_of(id) + then.name);
      }
    }
    rooms.push_back(room);
  }
  if (has_room_for_manual(rooms, space->available)) return {};
  return Error(Code::kInvalid,
               "it could take room that the pool has reserved for claims; delete a manual or "
               "set-aside snapshot of this claim, or let an administrator enlarge the pool");
}

}  // namespace kubus::kubelet
