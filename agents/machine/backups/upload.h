// Saves backups in a directory of this machine, of another one or of an object store, with rclone.
#pragma once

#include <string>

#include "agents/machine/session/session.h"

namespace kubus::machine {

// Saves a backup, and then deletes this cluster's oldest ones there until `keep` remain (0: all);
// if only that fails, it prints a warning. Returns its path, which exists only once it is complete.
// Needs room for it in the state directory.
Result<std::string> upload_backup(Session& session, const std::string& destination, int64_t keep);

}  // namespace kubus::machine
