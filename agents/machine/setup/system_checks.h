// Checks the kernel, firewalld and SELinux for `kubus up`, `kubus join` and `kubus doctor`.
#pragma once

#include <optional>
#include <string>
#include <string_view>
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

// `version`: the output of `runc --version`. Returns a warning if that release lacks the fixes for
// the container escapes of November 2025.
std::optional<Finding> check_runc_version(std::string_view version);

}  // namespace kubus::machine
