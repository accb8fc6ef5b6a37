// The commands that copy a database server's files with its own tools, in its container. Pure.
//
// The command before a backup creates DATA/WORK/COPY in the data directory. restic then sees that
// folder in the place of DATA, so a backup is an ordinary tree on which the server starts.
//
// Invariant: COPY is unique, and only a complete copy has that name.
#pragma once

#include <string>

#include "services/common/kinds/backups/hooks.h"

namespace kubus::kubelet {

// With this exit code, the standard output is a reason without secrets.
inline constexpr int kExplainedFailure = 64;

// Sets `before` and `after` of hooks that name a database server.
void add_database_commands(const std::string& copy_name, backups::Hooks* hooks);

}  // namespace kubus::kubelet
