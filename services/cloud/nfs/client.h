// Directories on an NFS server, through libnfs: nothing is mounted. Both functions block, and
// succeed if their work is done already.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::cloud {

struct NfsExport {
  std::string server, path;
  // As for mount(8). Of them nfsvers, vers, port and mountport count here.
  std::vector<std::string> mount_options;
};

// Every user may write in it.
Status create_nfs_directory(const NfsExport& place, const std::string& name);
// With its contents. Doesn't follow symbolic links.
Status delete_nfs_directory(const NfsExport& place, const std::string& name);

}  // namespace kubus::cloud
