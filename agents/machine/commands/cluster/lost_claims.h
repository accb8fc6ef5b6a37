// `kubus restore --lost`: restores the claims of a removed node on other nodes.
#pragma once

#include "agents/machine/backups/volumes.h"

namespace kubus::machine::commands {

// Restores each claim of `options.lost` from `options.backup`, or else from its last verified
// backup. The claims of one Pod get one node on which it can run, unless `options.nodes` names one.
// Continues after the failure of a claim, and returns an error at the end. Leaves the claims alone
// whose standbys have a copy.
Status restore_lost_claims(Session& session, const RestoreOptions& options);

}  // namespace kubus::machine::commands
