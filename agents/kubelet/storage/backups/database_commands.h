// The commands that copy a database server's files with its own tools, in its container. Pure.
//
// The command before a backup creates DATA/WORK/COPY in the data directory. restic then sees that
// folder in the place of DATA, so a backup is an ordinary tree on which the server starts.
//
// If a snapshot of the pool has all that the server needs, COPY is only an empty file. A second
// copy would be new data, which a standby would get again with each backup.
//
// Invariant: COPY is unique, and only a complete copy has that name.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "services/common/kinds/backups/hooks.h"

namespace kubus::kubelet {

// With this exit code, the standard output is a reason without secrets.
inline constexpr int kExplainedFailure = 64;

// The names of WORK. pg_basebackup skips names with this prefix, and MySQL's recovery skips hidden
// folders.
inline constexpr const char *kPostgresWork = "pgsql_tmp.kubus-backup",
                            *kOtherWork = ".kubus-backup";

// Where a container can put a copy.
struct CopyPlaces {
  struct Mount {
    std::string path;
    int64_t spare_bytes = 0;  // within the node's limits
    bool has_snapshot = false;
  };
  std::vector<Mount> claims;
  int64_t spare_node_bytes = 0;
};

// Sets `before` and `after` of hooks that name a database server.
void add_database_commands(const std::string& copy_name, const CopyPlaces& places,
                           backups::Hooks* hooks);

}  // namespace kubus::kubelet
