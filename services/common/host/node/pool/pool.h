// A node's pool: the btrfs file system for claims with snapshots. It is a preallocated file in the
// kubelet's state directory, or a folder of a file system that root has named. The file pool.source
// records which, so nothing in the API can name a pool.
//
// `kubelet` is the kubelet's state directory. The functions that change something block, need
// root, and can be repeated after a crash.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "schemas/lib/base/result.h"
#include "services/common/host/node/pool/pool_layout.h"

namespace kubus::pool {

inline constexpr int64_t kMinPoolBytes = int64_t{256} << 20;

inline std::string pool_mount_point(const std::string& kubelet) {
  return PoolLayout(kubelet).root();
}

// Whether root has given the node a pool.
bool has_pool(const std::string& kubelet);
bool is_pool_mounted(const std::string& kubelet);

// Creates or grows a pool in a file, and mounts it. `spare_percent` of the disk must stay free.
Status set_up_pool_file(const std::string& kubelet, int64_t bytes, int64_t spare_percent);
// Creates a pool as the folder `name` in a directory on btrfs, and mounts it.
Status set_up_pool_folder(const std::string& kubelet, const std::string& directory,
                          const std::string& name);

// Chooses whether the sizes of claims are only limits, as in a new pool, or reserve shares.
Status set_sizes_are_limits(const std::string& kubelet, bool are_limits);

// Runs `work` while nothing else mounts or grows the pool. Does nothing unless the pool is a file:
// a file system that root has named isn't Kubus' to maintain.
Status maintain_pool_file(const std::string& kubelet, const std::function<Status()>& work);

// Does nothing if the node has no pool, or it is mounted. Never creates a pool. The kernel detaches
// its loop device when the last mount ends.
Status mount_pool(const std::string& kubelet);

}  // namespace kubus::pool
