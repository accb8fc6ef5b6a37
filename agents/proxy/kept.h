// A copy of the rules on disk, for a start after a reboot while the bus is unavailable.
#pragma once

#include <string>

#include "agents/proxy/mode.h"
#include "agents/proxy/steering.h"
#include "schemas/lib/base/result.h"

namespace kubus::proxy {

// Replaces the copy atomically.
Status keep(const std::string& state_dir, Mode mode, const std::string& rules);
// Gives the kernel what was kept, unless it has rules of that name: then its own are newer. Removes
// the copies of other modes, and the nftables table `former`, the name that earlier versions used.
Status restore(const std::string& state_dir, Mode mode, const std::string& name,
               const std::string& former);

// The same for the frontends, from which the rules are made. Reading returns none without a copy.
Status keep_frontends(const std::string& state_dir, const FrontendsByService& frontends);
FrontendsByService kept_frontends(const std::string& state_dir);

}  // namespace kubus::proxy
