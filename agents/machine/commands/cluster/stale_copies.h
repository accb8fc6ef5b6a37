// The directories of volumes on a machine that was removed from its cluster, and returns. Their
// claims may have been restored elsewhere. Nothing here deletes their files.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "agents/machine/setup/preflight.h"
#include "agents/machine/state/config.h"

namespace kubus::machine::commands {

// Follows the volume's name in that of a stale directory.
inline constexpr const char* kStaleInfix = ".stale-";

// Returns kubelet/volumes/, and kubelet/pool/volumes/ while the pool is mounted.
std::vector<std::string> volume_folders(const Layout& layout);
// Returns the names in one of those folders.
Result<std::set<std::string>> volume_directories(const std::string& folder);

// Drops the kubelet's cache of volumes. It then mounts none until the cluster has answered.
Status drop_cached_volumes(const Layout& layout);
// Does that, with a note, if the cluster refuses this machine. Waits up to three seconds.
Status fence_volumes_if_removed(const Layout& layout, const ClusterConfig& config);

// Renames each directory whose volume is now on another node, with a note. No Pod, move or restored
// store finds it under the new name. The cluster must answer.
Status set_stale_copies_aside(const Layout& layout, const ClusterConfig& config);

// Returns a warning for each renamed directory, and on a removed machine for all others too.
std::vector<Finding> stale_copy_warnings(const Layout& layout, const ClusterConfig& config);

}  // namespace kubus::machine::commands
