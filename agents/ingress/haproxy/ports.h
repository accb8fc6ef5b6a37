// Ports that haproxy could not use.
#pragma once

#include <cstdint>
#include <set>
#include <string>

namespace kubus::ingress {

// Returns those of the ports on which other programs listen, or that this user may not open.
// The machine needn't hold the address. Without IPv6, all ports of an IPv6 address count as busy.
std::set<uint16_t> busy_ports(const std::string& address, const std::set<uint16_t>& ports);

}  // namespace kubus::ingress
