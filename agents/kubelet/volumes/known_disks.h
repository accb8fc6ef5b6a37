// The file systems that an administrator has mounted for volumes. While one isn't mounted, its
// mount point is an ordinary directory, which is empty or has outdated files. So the node keeps a
// record of each: a file with the mount point, whose time is when the disk was last seen there.
//
// The records are in STATE_DIR.disks, because the state directory may be such a disk. Blocks.
#pragma once

#include <set>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

// Returns kInvalid if a volume's directory belongs on a disk that isn't mounted, unless files were
// put there after the disk was last seen, as by a restore. Otherwise records the directory's disk.
// The directory needn't exist. One in the node's pool always needs the pool.
Status check_disk_of(const std::string& state_dir, const std::string& directory);

// Returns the mount points of the recorded disks that aren't mounted. Notes that the others are.
std::set<std::string> find_missing_disks(const std::string& state_dir);

}  // namespace kubus::kubelet
