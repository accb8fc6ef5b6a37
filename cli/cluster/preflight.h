// Checks this machine before a cluster starts.
#pragma once

#include <string>
#include <vector>

#include "cli/cluster/config.h"

namespace kubus::cli {

struct Finding {
  std::string what;    // "containerd is not installed"
  std::string remedy;  // "apt-get install containerd"
};

// Loads the kernel modules that the node needs and that the kernel doesn't load on demand. Failures
// are left to check_machine() and the components, which report what is missing.
void load_kernel_modules(const ClusterConfig& config);

// Returns everything that would keep this cluster from working.
std::vector<Finding> check_machine(const ClusterConfig& config, const Layout& layout);

// Returns a free port on `address`: `preferred` if it is free, else one that the kernel picks; 0 if
// `address` isn't one of this machine.
uint16_t free_port(const std::string& address, uint16_t preferred);
// The same for a port that is free on both addresses.
uint16_t free_port(const std::string& a, const std::string& b, uint16_t preferred);

// Whether a program listens there.
bool listens(const std::string& address, uint16_t port);

// The address from which this machine would reach another IPv4 address; "" if there is no route.
std::string address_towards(const std::string& other);
// The source address of this machine's default IPv4 route; "" if it has none.
std::string primary_address();
// This machine's host name, as the name of its node.
std::string host_name();

// The path of an executable: in this program's directory, else on PATH; "" if it isn't found.
std::string find_program(const std::string& name);

}  // namespace kubus::cli
