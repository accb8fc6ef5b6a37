// Refuses the manual snapshots of a confined namespace in time, because the node never deletes one.
#include <algorithm>

#include "agents/kubelet/storage/snapshots/snapshot_keeper.h"
#include "services/common/kinds/confinement/confinement.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {

// A pool that reserves shares protects the other claims already.
SnapshotKeeper::Job SnapshotKeeper::with_share_check(const SnapshotRecord& record,
                                                     Job first) const {
  if (!pool_.sizes_are_limits || !edges_.is_confined(record.ns)) return first;
  std::map<std::string, Volumes> by_namespace;
  for (const snapshots::Volume& volume : bound_volumes("")) {
    const std::string claim = storage::claim_key_of(edges_.volumes.find("", volume.name));
    by_namespace[claim.substr(0, claim.find('/'))].push_back(volume);
  }
  if (by_namespace.size() < 2) return first;
  return [record, by_namespace, records = records_,
          first = std::move(first)](const SnapshotFiles& files) {
    const Status status = first ? first(files) : Status();
    return status ? files.check_share(record, by_namespace, records) : status;
  };
}

Status SnapshotFiles::check_share(const SnapshotRecord& wanted,
                                  const std::map<std::string, Volumes>& by_namespace,
                                  const SnapshotRecords& records) const {
  if (Status s = subvolumes_->sync(pool_.root()); !s) return s;
  const auto space = subvolumes_->space_of(pool_.root());
  if (!space) return space.error();
  auto bytes_in = [this](const std::string& folder, const Volumes& volumes) {
    int64_t sum = 0;
    for (const snapshots::Volume& one : volumes)
      sum += btrfs::or_zero(subvolumes_->referenced_bytes(folder + one.name));
    return sum;
  };
  const int64_t share = space->total / std::ssize(by_namespace);
  // Each snapshot counts entirely, as if all files were rewritten after it.
  const int64_t added = bytes_in(volume_path(""), wanted.volumes);
  int64_t own = added + bytes_in(volume_path(""), by_namespace.at(wanted.ns));
  for (const auto& [id, record] : records) {
    if (record.ns == wanted.ns && !snapshots::is_automatic(record.reason) &&
        record.released_at == 0)
      own += bytes_in(folder_of(id), record.volumes);
  }
  int64_t for_others = 0;
  for (const auto& [ns, volumes] : by_namespace) {
    int64_t sizes = 0;
    for (const snapshots::Volume& one : volumes) sizes += std::min(one.bytes, share);
    const int64_t entitled = std::min(storage::quota_of_size(sizes), share);
    if (ns != wanted.ns)
      for_others += std::max<int64_t>(entitled - bytes_in(volume_path(""), volumes), 0);
  }
  const int64_t kept_free = space->total / 100 * (100 - storage::kTightPercent);
  if (own <= share || space->available - added >= std::max(for_others, kept_free)) return {};
  return Error(
      Code::kInvalid,
      "this confined namespace could exceed its fair share of the pool, and take room that "
      "other namespaces need; delete a manual or set-aside snapshot. " +
          confinement::how_to_lift(wanted.ns, confinement::Rule::kResources));
}

}  // namespace kubus::kubelet
