// Waits for the services of a Compose project, and says why one isn't ready.
#pragma once

#include "agents/machine/session/waiting.h"
#include "cli/compose/owned.h"

namespace kubus::cli::compose {

// Prints once what holds the service up. kTimeout names the service and the reason.
Status await_service(Session& session, const Place& place, const Workload& workload,
                     Dependency::Condition wanted, const Deadline& deadline);

// Whether the command of a workload has ended, so that `up` runs it again.
bool has_ended(Session& session, const Place& place, const Object& workload);

}  // namespace kubus::cli::compose
