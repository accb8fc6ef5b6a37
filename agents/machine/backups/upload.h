// Saves backups at a BackupDestination, and deletes old ones there.
#pragma once

#include <string>

#include "agents/machine/backups/schedule.h"
#include "agents/machine/backups/volumes.h"
#include "agents/machine/session/session.h"

namespace kubus::machine {

struct Uploaded {
  std::string path;
  std::string failures = {};  // the claims whose files it lacks, and why; "": none
};

// Saves a backup, and then deletes this cluster's oldest ones there until `keep` remain (0: all);
// if only that fails, it prints a warning. Its path exists only once all of it is written. Needs
// room for the objects in the state directory. Waits for another backup of this machine to end.
Result<Uploaded> upload_backup(Session& session, const BackupSchedule& what,
                               const ClaimProgress& progress);

}  // namespace kubus::machine
