// What `kubus down` reads of the kubelet's records of its standbys.
#pragma once

#include <string>

namespace kubus::pool {

// Whether the node is the source of a standby with an automatic failover. Blocks.
bool has_automatic_source(const std::string& kubelet_dir);

}  // namespace kubus::pool
