// The cgroup of a Pod that has resources of its own: all its containers share them. Needs a runtime
// that names cgroups by path, as Kubus' containerd does, not by systemd's slices.
#pragma once

#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "schemas/lib/base/result.h"
#include "services/common/host/system/cgroups.h"

namespace kubus::kubelet {

std::string pod_cgroup(const std::string& uid);
// Creates or updates it. `root`: where the kernel's cgroups are mounted.
Status create_pod_cgroup(const std::string& uid, const Resources& limits,
                         const std::string& root = kCgroups);
// Does nothing if it doesn't exist.
void remove_pod_cgroup(const std::string& uid, const std::string& root = kCgroups);

// Limits a running container to a fifth of the processes and threads that the machine can have. The
// CRI has no field for that. Does nothing if the container has ended.
Status limit_processes(const std::string& container_id);

}  // namespace kubus::kubelet
