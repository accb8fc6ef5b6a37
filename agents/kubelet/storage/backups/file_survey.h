// Finds the databases in a volume, and the files that have changed during a backup. Follows no
// symbolic link. Paths start at the volume's root, with a slash; the root is "". Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/kinds/backups/consistency.h"

namespace kubus::kubelet {

// What the Pods of a claim request.
struct ClaimHooks {
  std::vector<std::string> excluded;
  std::map<std::string, backups::Database> copy_names;  // see database_commands.h
  bool has_sqlite = false;
  bool has_command = false;  // of a Pod's own, before the backup
  bool from_snapshot = false;
  // No Pod names a database, so one that can't be copied is saved as it is.
  bool detects = false;
  std::string detection_failure = {};  // why a server that was found has no copy
};

struct FoundDatabases {
  std::set<backups::Database> kinds;
  std::map<std::string, std::string> copies;  // by the data directory
  std::map<std::string, uint64_t> sqlite;     // inodes
  std::string omission = {};                  // why detected databases are left out
};

// Returns the kinds of the servers whose files a plain copy could tear.
std::set<backups::Database> find_servers(const std::string& volume,
                                         const std::vector<std::string>& excluded);

// Finds only what the hooks request. kInvalid: one database is in the directory of another, or has
// excluded files. If the hooks detect databases, it leaves some out instead.
Result<FoundDatabases> find_databases(const std::string& volume, const ClaimHooks& hooks);

// Returns the time of the clock that stamps files.
std::chrono::nanoseconds file_clock_now();

// Returns how restic has read a volume that isn't a snapshot, if it began at `start` and got copies
// of `copied`. Beside a copied database, only the changes of another database count.
backups::Consistency judge_reading(const std::string& volume, const ClaimHooks& hooks,
                                   const FoundDatabases& copied, std::chrono::nanoseconds start);

}  // namespace kubus::kubelet
