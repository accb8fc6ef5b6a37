// Checks this machine before a cluster starts.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/state/config.h"

namespace kubus::machine {

struct Finding {
  std::string what;    // "containerd is not installed"
  std::string remedy;  // "run `apt-get install containerd`"
};

// Loads the kernel modules that the node needs and that the kernel doesn't load on demand. Failures
// are left to check_machine() and the components, which report what is missing.
void load_kernel_modules(const ClusterConfig& config);

// Deletes the store's reserve if the disk is too full for a start.
void make_room_to_start(const Layout& layout);

// Returns everything that would keep this cluster from working.
std::vector<Finding> check_machine(const ClusterConfig& config, const Layout& layout);

}  // namespace kubus::machine
