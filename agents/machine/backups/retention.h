// Deletes the old backups that retention_plan.h chooses.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agents/machine/backups/inspection.h"

namespace kubus::machine {

// Keeps every schedule from deleting this archive for kHoldAfterRestoreSeconds, because files are
// restored from it.
Status hold_backup(Session& session, const std::string& archive);

struct Retention {
  Session& session;
  const BackupDestination& destination;
  const BackupLedger& ledger;
  std::string cluster, saved;  // the name with its ID, and the new backup's archive
  int64_t keep = 0;            // 0: all
};

// Deletes what earlier attempts have left, and unless `counts_them` is false, the oldest backups
// without volumes. `files`: those at the destination before the new backup.
Status delete_old_archives(const Retention& retention, const std::vector<std::string>& files,
                           bool counts_them);
// `manifests`: of all this cluster's backups with volumes, also of the new one.
Status delete_old_volumes(const Retention& retention, const BackupManifests& manifests,
                          const BackupKeys& keys, Repositories& repositories);

}  // namespace kubus::machine
