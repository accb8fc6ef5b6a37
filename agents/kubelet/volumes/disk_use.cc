#include "agents/kubelet/volumes/disk_use.h"

#include <fts.h>
#include <sys/stat.h>

#include <set>
#include <utility>

#include "services/common/host/node/containers/pod_directories.h"
#include "services/common/host/os/mounts.h"

namespace kubus::kubelet {
namespace {

constexpr int64_t kStatBlock = 512;  // the unit of st_blocks

// A mount may be of the same disk. The server of a CSI or NFS volume may hang, so not even its
// mount point is inspected.
bool is_foreign(const FTSENT& directory) {
  std::string_view name = directory.fts_name;
  return name == containers::kCsiDirectory || name == containers::kNfsDirectory ||
         is_mount_root(directory.fts_path);
}

}  // namespace

TreeSize size_below(const std::string& dir) {
  std::string path = dir;
  char* roots[] = {path.data(), nullptr};
  FTS* tree = ::fts_open(roots, FTS_PHYSICAL | FTS_XDEV | FTS_NOCHDIR, nullptr);
  TreeSize out;
  if (!tree) return out;
  std::set<std::pair<dev_t, ino_t>> linked;  // files with several names count once
  while (FTSENT* entry = ::fts_read(tree)) {
    if (entry->fts_level > 0 && entry->fts_info == FTS_D && is_foreign(*entry))
      ::fts_set(tree, entry, FTS_SKIP);
    if (entry->fts_info == FTS_DP || entry->fts_info == FTS_NS || entry->fts_info == FTS_ERR)
      continue;
    const struct stat& info = *entry->fts_statp;
    bool several = entry->fts_info != FTS_D && info.st_nlink > 1;
    if (several && !linked.emplace(info.st_dev, info.st_ino).second) continue;
    out.bytes += info.st_blocks * kStatBlock;
    ++out.inodes;
    out.has_holes |= S_ISREG(info.st_mode) && info.st_blocks * kStatBlock < info.st_size;
  }
  ::fts_close(tree);
  return out;
}

}  // namespace kubus::kubelet
