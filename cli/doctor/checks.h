// What `kubus doctor` checks. Nothing here changes a cluster.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/setup/preflight.h"
#include "cli/command/session.h"

namespace kubus::cli {

struct Check {
  std::string subject;  // "disk"
  std::vector<Finding> problems = {};
  std::string summary = {};  // shown if there is no problem
};

// Checks processes, disk, certificates, and backups or the connection of a machine that has joined.
// Needs no running cluster.
std::vector<Check> check_directory(const Layout& layout, const ClusterConfig& config,
                                   int64_t now_unix_seconds);
// Checks the control plane, nodes, Pods and claims by their objects.
std::vector<Check> check_objects(Session& session);

}  // namespace kubus::cli
