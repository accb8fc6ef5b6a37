// Decides which backups --keep no longer needs. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agents/machine/backups/manifest.h"

namespace kubus::machine {

// A restore is often tried with one backup after another, and the files follow the objects. The
// backups that a restored cluster saves meanwhile must not displace the ones that it needs.
inline constexpr int64_t kHoldAfterRestoreSeconds = int64_t{7} * 24 * 3600;
// Without a limit, a nightly restore of the newest backup would keep all backups.
inline constexpr size_t kMaxHeldArchives = 20;

// What the cluster has recorded of its restores. Times are Unix seconds; 0: never.
struct PastRestores {
  int64_t objects_at = 0, files_at = 0;
  // The archives from which files were restored, separated by slashes. The one that was restored
  // longest ago is the first.
  std::string files_from = {};
};

// Returns the record after files were restored from `archive`.
PastRestores with_restored_files(PastRestores past, const std::string& archive, int64_t now);

struct RetentionFacts {
  std::string cluster, saved;                       // the name with its ID; the new archive
  int64_t keep = 0;                                 // 0: all
  std::map<std::string, std::string> damaged = {};  // see BackupLedger
  PastRestores restores = {};
  int64_t now = 0;
};

// Returns the files that earlier attempts have left, and the oldest backups without volumes.
// `files`: those at the destination before the new backup.
std::vector<std::string> plan_archives(const RetentionFacts& facts,
                                       const std::vector<std::string>& files);

struct VolumePlan {
  struct Pruning {
    std::string key_id;
    std::vector<std::string> tags;  // of the snapshots that stay
  };
  std::vector<std::string> archives;       // are deleted with their manifests
  std::vector<std::string> unused;         // repositories that no remaining backup needs
  std::map<std::string, Pruning> pruning;  // by repository
};

// `manifests`: of all this cluster's backups with volumes, also of the new one, by archive.
// `repositories`: those at the destination.
VolumePlan plan_volumes(const RetentionFacts& facts,
                        const std::map<std::string, BackupManifest>& manifests,
                        const std::vector<std::string>& repositories);

}  // namespace kubus::machine
