// Checks what a node needs of the kernel.
#pragma once

#include <string>
#include <vector>

namespace kubus {

struct KernelLack {
  std::string what, remedy;
  bool stops_pods = false;  // otherwise Pods start, with the limitation that `what` names
};

// `root`: a prefix for all paths.
std::vector<KernelLack> check_cgroups(const std::string& root = "");

struct NetworkNeeds {
  bool bridge = false;  // Kubus connects the Pods, with the CNI plugin "bridge"
  bool nftables = false, vxlan = false;
};
// Tries each feature in a network namespace of its own, because no file lists what a kernel has
// built in. Returns nothing without the rights for that. Blocks.
std::vector<KernelLack> check_network(const NetworkNeeds& needs);

}  // namespace kubus
