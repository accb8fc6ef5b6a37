#include "agents/kubelet/volumes/deletion.h"

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <vector>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "agents/kubelet/volumes/known_disks.h"
#include "agents/kubelet/volumes/quota.h"
#include "agents/kubelet/volumes/views.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/node/containers/pod_directories.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

std::vector<std::filesystem::path> paths_in(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> out;
  std::error_code code;
  for (std::filesystem::directory_iterator at(directory, code), end; !code && at != end;
       at.increment(code))
    out.push_back(at->path());
  return out;
}

std::string use_record_path(const VolumeUsers& users) {
  return users.state_dir + "/volumes-in-use.json";
}

// Returns the time of the last use by the name of the directory.
boost::json::value read_use_record(const VolumeUsers& users) {
  boost::system::error_code ignored;
  return boost::json::parse(read_or_empty(use_record_path(users)), ignored);
}

std::vector<std::filesystem::path> views_in_use(const VolumeUsers& users) {
  std::vector<std::filesystem::path> out;
  for (const std::filesystem::path& pod : paths_in(users.state_dir + "/pods")) {
    if (!users.finished_pods.contains(pod.filename()))
      std::ranges::copy(paths_in(pod / "volumes" / containers::kLocalVolumesDirectory),
                        std::back_inserter(out));
  }
  return out;
}

bool shows(const std::vector<std::filesystem::path>& views, const std::string& directory) {
  return std::ranges::any_of(views,
                             [&](const auto& view) { return is_same_directory(view, directory); });
}

}  // namespace

std::vector<std::filesystem::path> own_directories(const std::string& state_dir) {
  std::vector<std::filesystem::path> out = paths_in(state_dir + "/volumes");
  std::ranges::copy(paths_in(pool::PoolLayout(state_dir).volumes()), std::back_inserter(out));
  return out;
}

bool has_view_of(const std::string& pod_dir, const std::string& directory) {
  return shows(paths_in(pod_dir + "/volumes/" + containers::kLocalVolumesDirectory), directory);
}

Status record_volume_use(const VolumeUsers& users) {
  const boost::json::value before = read_use_record(users);
  std::vector<std::filesystem::path> views = views_in_use(users);
  boost::json::object record;
  for (const std::filesystem::path& directory : own_directories(users.state_dir)) {
    std::string name = directory.filename();
    // A time from a clock that was ahead would keep the files for as long.
    int64_t used =
        shows(views, directory) ? users.now : std::min(number_in(before, name), users.now);
    if (used > number_in(record, name)) record[name] = used;
  }
  if (before == record || (before.is_null() && record.empty())) return {};
  return write_atomically(use_record_path(users), boost::json::serialize(record));
}

Result<int64_t> delete_volume_files(const VolumeUsers& users, const VolumeDeletion& deletion) {
  constexpr int64_t kSecondsForPodToEnd = 2;
  const bool pooled = storage::is_pool_path(deletion.directory);
  // The files of a pool that isn't mounted only seem to be gone.
  if (pooled && pool::has_pool(users.state_dir)) {
    if (Status s = check_disk_of(users.state_dir, deletion.directory); !s) return s.error();
  }
  if (deletion.directory.empty() || !exists(deletion.directory)) return 0;
  // On a full disk the record can't be written, and the deletion is needed most.
  (void)record_volume_use(users);
  if (shows(views_in_use(users), deletion.directory)) return kSecondsForPodToEnd;
  int64_t used = number_in(read_use_record(users),
                           std::filesystem::path(deletion.directory).filename().string());
  if (deletion.restored_at <= users.now) used = std::max(used, deletion.restored_at);
  int64_t left = used + deletion.waiting_seconds - users.now;
  if (deletion.waiting_seconds > 0 && left > 0) return left;
  if (pooled && btrfs::is_subvolume(deletion.directory)) {
    Status deleted = btrfs::delete_subvolume(deletion.directory);
    if (deleted) deleted = btrfs::sync(pool::pool_mount_point(users.state_dir));
    return deleted ? Result<int64_t>(0) : deleted.error();
  }
  limit_size(deletion.directory, 0);
  // What an administrator has mounted there belongs to no volume.
  Status removed = remove_outside_mounts(deletion.directory);
  return removed ? Result<int64_t>(0) : removed.error();
}

}  // namespace kubus::kubelet
