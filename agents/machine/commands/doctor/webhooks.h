// The admission webhooks that fail or hang now, as the store reports them.
#pragma once

#include <optional>
#include <vector>

#include "agents/machine/commands/doctor/checks.h"
#include "agents/machine/interface/local_cluster.h"

namespace kubus::machine::commands {

// Reports failing_webhooks() as `kubus doctor` does.
std::optional<Check> check_webhooks(Session& session);

}  // namespace kubus::machine::commands
