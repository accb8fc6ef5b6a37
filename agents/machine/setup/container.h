// What differs if the machine is a container.
#pragma once

#include <vector>

#include "agents/machine/setup/preflight.h"

namespace kubus::machine {

// Lets Pods use the controllers of cgroups v2 in a cgroup namespace: moves the processes of its
// root to the cgroup "init", and enables the controllers for the root's children. Does nothing on
// a machine's own root cgroup, on cgroups v1, or without the rights.
void delegate_cgroups();

// Returns what keeps this cluster from working in a container. If there is a finding, the other
// checks would only report its consequences.
std::vector<Finding> check_container(const ClusterConfig& config, const Layout& layout);

}  // namespace kubus::machine
