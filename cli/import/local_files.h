// Checks the files of a volume on this machine before a workload gets them.
#pragma once

#include <string>
#include <vector>

namespace kubus::cli::moving {

// Returns why the path can't be used, or "": it is missing or empty, or a container has mounted it.
// The containers of the Pods with the uids `own_pods` don't count.
std::string check_local_path(const std::string& path, const std::vector<std::string>& own_pods);

}  // namespace kubus::cli::moving
