// Addresses that this machine has because of a cluster. Needs root.
#pragma once

#include <set>
#include <string>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::agents {

// Makes these the only addresses of the interface. It is created if necessary, and removed
// when it has none. The kernel answers neighbour discovery only for the addresses of the interface
// that receives it, so interfaces in the network of an IPv6 address get a copy of it. IPv6
// addresses are marked as deprecated: the machine's own connections don't use them.
Status hold_addresses(const std::string& interface, const std::set<std::string>& addresses);

// Gives an existing interface an IPv4 address, which the kernel removes after that time. 0: removes
// it now.
Status lease_address(const std::string& interface, const ip::Address& address, uint32_t seconds);

}  // namespace kubus::agents
