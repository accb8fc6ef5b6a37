// The keepalived that agrees with the other machines by VRRP on who holds the visitors' address.
// Like haproxy it runs on its own, so the address stays while the agent restarts. The functions
// block, and need root. `directory` is haproxy's.
#pragma once

#include <string>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::ingress::visitors {

// Starts keepalived, unless it already runs with these values. `haproxy`: the process without which
// the machine must not hold the address.
Status run_keepalived(const std::string& directory, const ip::Address& shared, int haproxy);
// Another machine then takes the address within half a second.
void stop_keepalived(const std::string& directory);

}  // namespace kubus::ingress::visitors
