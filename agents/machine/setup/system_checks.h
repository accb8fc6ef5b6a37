// Checks the kernel, firewalld and SELinux for `kubus up`, `kubus join` and `kubus doctor`.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/setup/preflight.h"

namespace kubus::machine {

struct SystemFindings {
  std::vector<Finding> obstacles;  // no Pod can start
  std::vector<Finding> warnings;
};

// `root`: the prefix under which the cluster's mounts are visible.
SystemFindings check_kernel(const ClusterConfig& config, const std::string& root = "");
// The same, with the warnings about firewalld and SELinux.
SystemFindings check_system(const ClusterConfig& config, const std::string& root = "");

}  // namespace kubus::machine
