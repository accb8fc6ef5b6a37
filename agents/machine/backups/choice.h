// Chooses the backup from which a lost claim is restored. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "agents/machine/backups/manifest.h"

namespace kubus::machine {

struct FoundBackup {
  std::string path;                // of its archive; a user's backup has none, and no suffix
  std::vector<SavedClaim> claims;  // those that can be restored
};
using FoundBackups = std::vector<FoundBackup>;

struct LostClaim {
  std::string ns, name;
  std::set<std::string> companions = {};  // the names of all claims that its Pods use
  std::string verified = {};              // the path of its last verified backup; "": none
};

struct BackupChoice {
  std::string backup;           // "": there is none
  std::string newer_torn = {};  // the newest backup that was passed over; "": none was
};

// Returns the newest backup in which neither the claim nor a companion is torn, so that a database
// and its log come from one backup. Without such a backup, returns the newest one in which the
// claim isn't torn, or else the newest of all.
//
// The cluster's backups count only up to the verified one, and a user's only if it has the
// companions too. If the verified backup wasn't found, it is the choice, and its restore reports
// why.
BackupChoice choose_backup(const FoundBackups& found, const LostClaim& claim);

}  // namespace kubus::machine
