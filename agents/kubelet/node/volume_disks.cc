#include "agents/kubelet/node/volume_disks.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "agents/kubelet/volumes/known_disks.h"
#include "services/common/host/node/containers/pod_directories.h"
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

std::vector<VolumeDirectory> volume_directories(const std::string& state_dir,
                                                const std::vector<MountEntry>& table) {
  std::vector<VolumeDirectory> out;
  std::error_code code, ignored;
  for (fs::directory_iterator at(state_dir + "/volumes", code), end; !code && at != end;
       at.increment(code)) {
    std::string name = at->path().filename(), path = fs::canonical(at->path(), ignored);
    if (name == "lost+found" || !at->is_directory(ignored)) continue;
    bool deletable = !at->is_symlink(ignored) && !is_mount_root(path);
    if (check_disk_of(state_dir, path)) out.push_back({name, path, deletable});
  }
  const std::string pods = fs::weakly_canonical(state_dir, ignored) / "pods/";
  for (const MountEntry& entry : table) {
    fs::path view = entry.point;
    // A silent server would stop the survey for all volumes.
    if (entry.point.starts_with(pods) && !entry.has_server &&
        view.parent_path().filename() == containers::kLocalVolumesDirectory)
      out.push_back({view.filename(), view, false});
  }
  return out;
}

}  // namespace

VolumeDisks survey_volume_disks(const std::string& state_dir) {
  const std::vector<MountEntry> table = read_mount_table();
  std::set<std::pair<dev_t, ino_t>> seen;   // a directory can have many views
  std::map<std::string, VolumeDisk> disks;  // by device
  for (const VolumeDirectory& directory : volume_directories(state_dir, table)) {
    const MountEntry mount = mount_with(table, directory.path);
    struct stat info {};
    if (mount.device.empty() || mount.read_only || ::stat(directory.path.c_str(), &info) != 0 ||
        !seen.emplace(info.st_dev, info.st_ino).second)
      continue;
    VolumeDisk& disk = disks[mount.device];
    disk.volumes.push_back(directory);
    if (disk.volumes.size() > 1) continue;
    // The oldest mount is the administrator's, and no view.
    disk.mount_point = std::ranges::find(table, mount.device, &MountEntry::device)->point;
    disk.is_node_disk = mount.device == mount_with(table, state_dir).device;
    // In a volume's directory, the numbers could be those of its quota.
    read_disk(mount.point, &disk.bytes, &disk.inodes);
  }
  VolumeDisks out{.missing = find_missing_disks(state_dir)};
  for (auto& [device, disk] : disks) out.mounted.push_back(std::move(disk));
  return out;
}

}  // namespace kubus::kubelet
