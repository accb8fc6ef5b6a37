// Sends this machine's visitors elsewhere before it shuts down. Needs neither the store nor the
// agent. `directory` is haproxy's.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::ingress::visitors {

// Makes the health URL fail, lets requests finish, and gives up the visitors' address. Blocks for
// up to about 20 seconds. haproxy keeps running. `process` is the one that shuts the machine down.
Status leave(const std::string& directory, int process);

// Returns whether that process still runs, and repairs the health URL if it has ended. Fails if
// haproxy doesn't answer.
Result<bool> check_leaving(const std::string& directory);

}  // namespace kubus::ingress::visitors
