// The settings that every container gets on cgroups v2, as in Kubernetes.
#pragma once

#include <string>

#include "agents/kubelet/cri/runtime.h"

namespace kubus::kubelet::cri {

// Returns values by file name: an OOM kill ends all processes of the container, and it doesn't
// swap. Empty on cgroups v1 and without the memory controller, where runtimes refuse such settings.
Labels unified_settings(const std::string& root = "/sys/fs/cgroup");

}  // namespace kubus::kubelet::cri
