// A node's records of the file systems that an administrator has mounted for volumes. Each is a
// file with the mount point, whose time is when the disk was last seen there.
#pragma once

#include <filesystem>
#include <map>
#include <string>

#include "services/common/host/os/files.h"

namespace kubus::agents {

// The records are beside the kubelet's state directory, because that may be such a disk.
inline constexpr const char* kDiskRecordsSuffix = ".disks";

// Returns the paths of the records by their mount points.
inline std::map<std::string, std::string> read_disk_records(const std::string& kubelet_state) {
  std::map<std::string, std::string> out;
  std::error_code code;
  for (std::filesystem::directory_iterator at(kubelet_state + kDiskRecordsSuffix, code), end;
       !code && at != end; at.increment(code)) {
    std::string mount_point = read_or_empty(at->path());
    if (!mount_point.empty() && !at->path().has_extension()) out[mount_point] = at->path();
  }
  return out;
}

}  // namespace kubus::agents
