// Address ranges of clusters in CIDR notation: "IPV4", or "IPV4,IPV6" for dual stack.
#pragma once

#include <string>

#include "agents/machine/state/disk.h"
#include "agents/machine/state/layout.h"

namespace kubus::machine {

bool is_dual_stack(const std::string& cidr);
// Whether two ranges share an address. False if one of them is malformed.
bool overlap(const std::string& a, const std::string& b);
// Whether the network of one of this machine's interfaces shares an address with the range.
bool is_local_network(const std::string& cidr);

// The Pod ranges that were added to the cluster, as last known: in a file, from which the
// supervisor takes the components' arguments. Networks separated by commas; "": none.
std::string read_added_ranges(const Layout& layout);
Status write_added_ranges(const Layout& layout, const std::string& ranges,
                          Disk& disk = real_disk());

}  // namespace kubus::machine
