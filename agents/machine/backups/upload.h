// Saves backups at a BackupDestination, and deletes old ones there.
#pragma once

#include <string>

#include "agents/machine/backups/schedule.h"
#include "agents/machine/backups/volumes.h"
#include "agents/machine/session/session.h"
#include "services/common/host/os/file_lock.h"

namespace kubus::machine {

struct Uploaded {
  std::string path;
  std::string failures = {};   // the claims whose files it lacks, and why; "": none
  std::string problem = {};    // with the earlier backups at the destination; "": none
  std::string unchecked = {};  // what couldn't be read there, and why; "": nothing

  // Returns why the backup is no full success; "": it is one.
  std::string shortcomings() const;
};

// Lets one backup or verification of this machine run at a time: each deletes what it takes for the
// remains of earlier ones.
Status await_turn(Session& session, FileLock& lock);
// Whether one has its turn now.
bool is_backing_up(const Layout& layout);

// Saves a backup, checks it and the earlier ones, and then deletes this cluster's oldest ones there
// until `keep` remain (0: all); if only that fails, it prints a warning. Its path exists only once
// all of it is written. Needs room for the objects in the state directory. `new_schedule`: the
// name under which `what` becomes a schedule afterwards; "": it doesn't.
Result<Uploaded> upload_backup(Session& session, const BackupSchedule& what,
                               const ClaimProgress& progress, const std::string& new_schedule = "");

}  // namespace kubus::machine
