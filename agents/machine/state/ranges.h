// Address ranges of clusters in CIDR notation: "IPV4", or "IPV4,IPV6" for dual stack.
#pragma once

#include <string>

namespace kubus::machine {

bool is_dual_stack(const std::string& cidr);
// Whether two ranges share an address. False if one of them is malformed.
bool overlap(const std::string& a, const std::string& b);
// Whether the network of one of this machine's interfaces shares an address with the range.
bool is_local_network(const std::string& cidr);

}  // namespace kubus::machine
