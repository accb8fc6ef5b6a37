// Keeps connections while virtual servers change. Pure. The kernel ends the connections of an
// endpoint that is deleted, so it first gets the weight 0, and is deleted when it has none.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace kubus::proxy {

struct RealServer {
  int weight = 0;
  int connections = 0;  // including those that are being opened or closed
};
// By "-t ADDRESS:PORT", then by the endpoint's "ADDRESS:PORT".
using KernelServers = std::map<std::string, std::map<std::string, RealServer>>;

// Parses the text of /proc/net/ip_vs. Skips servers that aren't for an IPv4 address.
KernelServers parse_kernel_servers(const std::string& text);

// Returns lines with the same effect on new connections, which end no existing one except for UDP.
// `kernel` is used only if the first line is "-C".
std::vector<std::string> keeping_connections(const std::vector<std::string>& lines,
                                             const KernelServers& kernel);

// Returns the lines that delete drained endpoints, and the servers that have no others.
std::vector<std::string> deletions_of_drained(const KernelServers& kernel);
// Whether an endpoint has the weight 0 and still has connections.
bool is_draining(const KernelServers& kernel);

}  // namespace kubus::proxy
