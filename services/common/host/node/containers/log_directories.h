// The logs of Pods below a root such as /var/log: directories ROOT/pods/NS_NAME_UID, and links into
// them in ROOT/containers.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace kubus::containers {

// Returns the uid of the Pod and the path of each directory.
std::vector<std::pair<std::string, std::string>> pod_log_directories(const std::string& root);
// Removes one of them, with its links. A directory that is mounted there keeps its files.
void remove_pod_logs(const std::string& root, const std::string& dir);

}  // namespace kubus::containers
