// The edge of VolumeMeter.
#include <sys/statvfs.h>

#include <algorithm>
#include <system_error>
#include <thread>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "agents/kubelet/web/volume_meter.h"

namespace kubus::kubelet {
namespace {

std::optional<VolumeUse> read_volume_use(const std::string& path) {
  struct statvfs disk {};
  if (::statvfs(path.c_str(), &disk) != 0) return std::nullopt;
  // In a subvolume, those numbers are the entire pool's.
  if (auto quota = btrfs::quota_of(path); quota && quota->total > 0) {
    const auto total = static_cast<uint64_t>(quota->total),
               left = static_cast<uint64_t>(quota->available);
    return VolumeUse{.capacity = total,
                     .available = std::min<uint64_t>(left, disk.f_bavail * disk.f_frsize),
                     .used = total - left};
  }
  return VolumeUse{.capacity = disk.f_blocks * disk.f_frsize,
                   .available = disk.f_bavail * disk.f_frsize,
                   .used = (disk.f_blocks - std::min(disk.f_bfree, disk.f_blocks)) * disk.f_frsize,
                   .inodes = disk.f_files,
                   .inodes_free = disk.f_ffree,
                   .inodes_used = disk.f_files - std::min(disk.f_ffree, disk.f_files)};
}

}  // namespace

// A silent server would keep one of the two workers for good, and the process from ending. So each
// reading has a thread of its own.
VolumeReading start_volume_reading(const std::string& path) {
  auto result = std::make_shared<std::promise<std::optional<VolumeUse>>>();
  VolumeReading reading = result->get_future();
  try {
    std::thread([result, path] { result->set_value(read_volume_use(path)); }).detach();
  } catch (const std::system_error&) {
    result->set_value(std::nullopt);  // the node is out of threads; the next request tries again
  }
  return reading;
}

}  // namespace kubus::kubelet
