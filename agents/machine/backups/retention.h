// Deletes the old backups that --keep no longer needs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agents/machine/backups/inspection.h"

namespace kubus::machine {

// A restore is often tried with one backup after another, and the files follow the objects. The
// backups that a restored cluster saves meanwhile must not displace the ones that it needs.
inline constexpr int64_t kHoldAfterRestoreSeconds = int64_t{7} * 24 * 3600;

// Keeps every schedule from deleting this archive for that time, because files are restored from
// it.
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
Status delete_old_volumes(const Retention& retention, BackupManifests manifests,
                          const BackupKeys& keys, Repositories& repositories);

}  // namespace kubus::machine
