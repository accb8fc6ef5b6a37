// Keeps `kubus up` from giving the cluster an --ingress-address that somebody else uses.
#pragma once

#include "agents/machine/state/config.h"

namespace kubus::machine::commands {

// For an address that the cluster doesn't have yet. kBadRequest: another machine answers there.
// Warns if this machine's Ingress can't hold it.
Status check_new_visitors_address(const ClusterConfig& config);

// Before the first start after a restore: turns the backup's address off, with a note, if the
// cluster that saved it still runs in this network. Otherwise its visitors could reach this copy.
void leave_visitors_to_original(const Layout& layout, ClusterConfig* config);

}  // namespace kubus::machine::commands
