// Size limits of directories, by the project quotas of XFS and ext4, or the quotas of the pool.
#pragma once

#include <cstdint>
#include <string>

namespace kubus::kubelet {

// Limits everything below the empty or already limited directory to `bytes`; 0: no limit. Returns
// false if the file system has no project quotas switched on. A volume in the pool gets
// storage::quota_of_size().
bool limit_size(const std::string& dir, int64_t bytes);
// A quota follows the directory's name. After a rename, this makes the files count for the new name
// and lifts its limit. Nothing else may use them meanwhile.
void move_to_own_quota(std::string dir);

}  // namespace kubus::kubelet
