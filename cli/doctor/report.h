// The results of all checks of a cluster, as text.
#pragma once

#include <string>

#include "agents/machine/state/config.h"
#include "cli/command/machine.h"

namespace kubus::cli {

struct DoctorReport {
  std::string text;  // up to ten problems of each check, with their remedies
  size_t problems = 0;
};

// Checks objects only if the control plane runs on this machine.
DoctorReport examine(const Layout& layout, const ClusterConfig& config);

}  // namespace kubus::cli
