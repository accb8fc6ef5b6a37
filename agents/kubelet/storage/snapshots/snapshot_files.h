// The snapshots in a pool, and the replacement of a volume's files. Blocks.
//
// Invariant: a snapshot exists from the durable write of its record until that is deleted.
// recover() removes whatever a crash has left before or after that.
#pragma once

#include "agents/kubelet/storage/pool/catalog.h"
#include "agents/kubelet/storage/snapshots/retention.h"
#include "agents/kubelet/storage/snapshots/subvolumes.h"

namespace kubus::kubelet {

class SnapshotFiles {
 public:
  using Volumes = std::vector<snapshots::Volume>;
  using Containers = std::set<std::string>;  // that may write the volumes

  SnapshotFiles(std::shared_ptr<Subvolumes> subvolumes, const std::string& state_dir)
      : subvolumes_(std::move(subvolumes)), pool_(state_dir) {}

  const pool::PoolLayout& layout() const { return pool_; }
  std::string volume_path(const std::string& volume) const { return pool_.volume(volume); }
  std::string backup_path(const std::string& volume) const { return pool_.backups() + volume; }

  // Returns the records. A snapshot with a damaged record stays on the disk, but isn't returned.
  Result<SnapshotRecords> recover() const;
  // `bound`: the volumes that have claims. `copies`: those of standbys. `set_aside`: the snapshots
  // to measure.
  Result<PoolSurvey> survey(const Volumes& bound, const Volumes& copies,
                            const SnapshotRecords& set_aside) const;

  // Leaves nothing behind if it fails.
  Status take(const SnapshotRecord& record, const Containers& writers) const;
  Status save(const SnapshotRecord& record) const;
  Status remove(const std::string& id, bool awaits_space) const;
  // Replaces the volumes by clones of `set_aside.reverts_to`, and then clears that field on the
  // disk. It can be repeated, as long as nothing else has written the volumes.
  Status finish_revert(SnapshotRecord set_aside) const;

  Status take_for_backup(const Volumes& volumes, const Containers& writers) const;
  Status remove_for_backup(const Volumes& volumes) const;

  // Whether the volume differs from its files in that snapshot. The first is quick, but see
  // btrfs::has_changed(). The second reads all files before it says that they are the same.
  bool has_changed(const std::string& volume, const std::string& id) const;
  bool has_same_files(const std::string& volume, const std::string& id) const;
  // See has_room_for_manual(). `all`: the volumes of the pool.
  Status check_room(const SnapshotRecord& wanted, const Volumes& all,
                    const SnapshotRecords& records) const;
  // Accepts a manual snapshot if its namespace stays within an equal share of the pool, or if the
  // other namespaces can still grow to theirs. `by_namespace`: the bound volumes, also of its own.
  Status check_share(const SnapshotRecord& wanted,
                     const std::map<std::string, Volumes>& by_namespace,
                     const SnapshotRecords& records) const;

 private:
  std::string folder_of(const std::string& id) const { return pool_.snapshot(id); }
  Status take_into(const std::string& folder, const Volumes& volumes,
                   const Containers& writers) const;
  Status copy_round(const SnapshotRecord& record) const;
  Status remove_folder(const std::string& folder) const;

  std::shared_ptr<Subvolumes> subvolumes_;
  pool::PoolLayout pool_;
};

}  // namespace kubus::kubelet
