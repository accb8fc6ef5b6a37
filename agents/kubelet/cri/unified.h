// The settings that every container gets on cgroups v2, as in Kubernetes.
#pragma once

#include <map>
#include <string>

namespace kubus::kubelet::cri {

// Returns values by file name: an OOM kill ends all processes of the container, and it doesn't
// swap. Empty on cgroups v1, where runtimes refuse such settings.
std::map<std::string, std::string> unified_settings(const std::string& root = "/sys/fs/cgroup");

}  // namespace kubus::kubelet::cri
