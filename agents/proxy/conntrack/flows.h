// The kernel's connection tracking, through netlink.
#pragma once

#include <vector>

#include "agents/proxy/rules.h"
#include "schemas/lib/base/result.h"
#include "services/common/host/interface/machine_watch.h"

namespace kubus::proxy {

// Removes the UDP flows of these frontends that go elsewhere than to their endpoints. The next
// packet of such a client follows the rules. Returns the number of removed flows. Frontends must
// have one protocol; for TCP only unanswered attempts to connect are removed.
Result<int> end_stale_flows(const std::vector<Frontend>& frontends);

// Resets the TCP connections to the Pods of dead machines. Of those to machines that have returned,
// it resets the ones whose Pod is gone or has started again. See resets.h. Blocks for some seconds.
Status reset_connections(const agents::Outages& outages);

}  // namespace kubus::proxy
