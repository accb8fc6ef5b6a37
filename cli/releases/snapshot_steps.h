// Finds the claims that get a snapshot before a command changes an application.
#pragma once

#include <vector>

#include "cli/apply/applying.h"
#include "cli/releases/script.h"

namespace kubus::cli {

// Adds a step for each pooled claim of the applications that `steps` change, unless the command has
// --no-snapshot. Returns whether there is any. The snapshots are held for `duration` and a while
// longer.
Result<bool> add_snapshot_steps(Session& session, const Invocation& call,
                                const std::vector<ApplyStep>& steps, bus::Duration duration,
                                Script* script);

}  // namespace kubus::cli
