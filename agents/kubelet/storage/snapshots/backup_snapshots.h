// The snapshots from which a backup reads. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

// Read-only directories, by the name of the claim. A volume has the same path in each backup, which
// ends in its name. Nothing prunes them; they are deleted with the last copy of the pointer.
using BackupSnapshot = std::shared_ptr<const std::map<std::string, std::string>>;

// Takes those of the claims that are in the pool, at one instant. The result is empty if none is.
// Calls back once. kConflict: another backup has a snapshot of one of them.
using TakeBackupSnapshot =
    std::function<void(const std::string& ns, const std::vector<std::string>& claims,
                       std::function<void(const Result<BackupSnapshot>&)> done)>;

}  // namespace kubus::kubelet
