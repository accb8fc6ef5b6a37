#include "agents/kubelet/node/volume_disks.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "agents/kubelet/volumes/known_disks.h"
#include "services/common/host/node/pod_directories.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

struct MountEntry {
  uint64_t id = 0;
  std::string device;  // the same for all mounts of a file system
  std::string point;
  bool has_server = false;
  bool read_only = false;
};

std::vector<MountEntry> read_mount_table() {
  std::vector<MountEntry> out;
  for (const std::string& line : read_lines("/proc/self/mountinfo")) {
    MountEntry entry{.point = mount_point_in(line)};
    std::string skipped, options, type;
    std::istringstream words(line);
    words >> entry.id >> skipped >> entry.device >> skipped >> skipped >> options;
    while (words >> skipped && skipped != "-") continue;
    words >> type;
    for (const char* remote : {"nfs", "cifs", "smb", "ceph", "9p", "fuse"})
      entry.has_server |= type.starts_with(remote);
    entry.read_only = options.starts_with("ro");
    out.push_back(std::move(entry));
  }
  return out;
}

// Returns an empty entry if the mount is newer than the table.
MountEntry mount_with(const std::vector<MountEntry>& table, const std::string& path) {
  struct statx info {};
  if (::statx(AT_FDCWD, path.c_str(), AT_STATX_DONT_SYNC, STATX_MNT_ID, &info) != 0) return {};
  auto found = std::ranges::find(table, info.stx_mnt_id, &MountEntry::id);
  return found == table.end() ? MountEntry() : *found;
}

class DiskSurvey {
 public:
  explicit DiskSurvey(const std::string& state_dir) : state_dir_(state_dir) {}

  VolumeDisks run() && {
    std::error_code code, ignored;
    const std::string state = fs::weakly_canonical(state_dir_, ignored);
    node_device_ = mount_with(table_, state).device;
    for (fs::directory_iterator at(state + "/volumes", code), end; !code && at != end;
         at.increment(code)) {
      std::string name = at->path().filename(), path = fs::canonical(at->path(), ignored);
      if (name == "lost+found" || !at->is_directory(ignored)) continue;
      bool deletable = !at->is_symlink(ignored) && !is_mount_root(path);
      if (check_disk_of(state_dir_, path)) add({name, path, deletable}, mount_with(table_, path));
    }
    for (const MountEntry& entry : table_) {
      fs::path view = entry.point;
      // A silent server would stop the survey for all volumes.
      if (entry.point.starts_with(state + "/pods/") && !entry.has_server &&
          view.parent_path().filename() == agents::kLocalVolumesDirectory)
        add({view.filename(), view, false}, entry);
    }
    VolumeDisks out{.missing = find_missing_disks(state_dir_)};
    for (auto& [device, disk] : disks_) out.mounted.push_back(std::move(disk));
    return out;
  }

 private:
  void add(VolumeDirectory directory, const MountEntry& mount) {
    struct stat info {};
    if (mount.device.empty() || mount.read_only || ::stat(directory.path.c_str(), &info) != 0 ||
        !seen_.emplace(info.st_dev, info.st_ino).second)
      return;
    auto [at, fresh] = disks_.try_emplace(mount.device);
    VolumeDisk& disk = at->second;
    disk.volumes.push_back(std::move(directory));
    if (!fresh) return;
    // The oldest mount is the administrator's, and no view.
    disk.mount_point = std::ranges::find(table_, mount.device, &MountEntry::device)->point;
    disk.is_node_disk = mount.device == node_device_;
    // In a volume's directory, the numbers could be those of its quota.
    read_disk(mount.point, &disk.bytes, &disk.inodes);
  }

  const std::string& state_dir_;
  const std::vector<MountEntry> table_ = read_mount_table();
  std::string node_device_;
  std::set<std::pair<dev_t, ino_t>> seen_;   // directories
  std::map<std::string, VolumeDisk> disks_;  // by device
};

}  // namespace

VolumeDisks survey_volume_disks(const std::string& state_dir) {
  return DiskSurvey(state_dir).run();
}

}  // namespace kubus::kubelet
