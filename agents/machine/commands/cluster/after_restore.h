// What `kubus up` does beyond a usual start when it follows a restore.
#pragma once

#include <string>

#include "agents/machine/state/claims.h"
#include "agents/machine/state/config.h"

namespace kubus::machine::commands {

// Before the first start in a new state directory: makes this machine a member that holds the
// shared address of the backup's control plane, or prints why it doesn't.
Status take_back_api_address(const Layout& layout, ClusterConfig* config, Claims* claims);

// The first backup of a schedule has the schedule only in its MachineFacts. The first function
// keeps it in the state directory, before the start. The second adds it to the running cluster, as
// a later backup would have it, and does nothing if none was kept.
Status keep_restored_schedule(const Layout& layout);
Status add_restored_schedule(const Layout& layout);

// In the running cluster: prints the volumes whose files will be deleted, and who has access.
Status print_restored_state(const Layout& layout);

}  // namespace kubus::machine::commands
