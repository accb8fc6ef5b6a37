#include "agents/kubelet/volumes/quota.h"

#include <fcntl.h>
#include <fts.h>
#include <linux/fs.h>
#include <linux/quota.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

constexpr int64_t kBlock = 1024;  // the unit of limits

// Far from the small numbers that administrators give to projects. Two directories share a limit if
// their hashes are equal: among a thousand, that happens once in two thousand nodes.
uint32_t project_of(const std::string& dir) {
  constexpr uint32_t kFirst = 1u << 30, kBasis = 2166136261u, kPrime = 16777619u;
  uint32_t hash = kBasis;
  for (char c : dir.substr(dir.rfind('/') + 1)) hash = (hash ^ static_cast<uint8_t>(c)) * kPrime;
  return kFirst | (hash & (kFirst - 1));
}

bool set_limit(int fd, uint32_t project, int64_t bytes) {
  if_dqblk limits{};
  limits.dqb_bhardlimit = static_cast<uint64_t>((bytes + kBlock - 1) / kBlock);
  limits.dqb_bsoftlimit = limits.dqb_bhardlimit;
  limits.dqb_valid = QIF_BLIMITS;
  return ::syscall(SYS_quotactl_fd, fd, QCMD(Q_SETQUOTA, PRJQUOTA), project, &limits) == 0;
}

bool set_project(int fd, uint32_t project, bool is_directory = true) {
  fsxattr attributes{};
  if (::ioctl(fd, FS_IOC_FSGETXATTR, &attributes) != 0) return false;
  if (attributes.fsx_projid == project) return true;
  attributes.fsx_projid = project;
  if (is_directory) attributes.fsx_xflags |= FS_XFLAG_PROJINHERIT;
  return ::ioctl(fd, FS_IOC_FSSETXATTR, &attributes) == 0;
}

}  // namespace

bool limit_size(const std::string& dir, int64_t bytes) {
  if (storage::is_pool_path(dir)) return btrfs::set_quota(dir, storage::quota_of_size(bytes)).ok();
  int fd = ::open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return false;
  uint32_t project = project_of(dir);
  bool done = set_limit(fd, project, bytes) && set_project(fd, project);
  ::close(fd);
  return done;
}

void move_to_own_quota(std::string dir) {
  char* roots[] = {dir.data(), nullptr};
  // The quota of a subvolume doesn't depend on its name.
  if (storage::is_pool_path(dir) || !limit_size(dir, 0)) return;
  FTS* tree = ::fts_open(roots, FTS_PHYSICAL | FTS_XDEV | FTS_NOCHDIR, nullptr);
  if (!tree) return;
  while (FTSENT* entry = ::fts_read(tree)) {
    if (entry->fts_info != FTS_D && entry->fts_info != FTS_F) continue;
    int fd = ::open(entry->fts_path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    set_project(fd, project_of(dir), entry->fts_info == FTS_D);
    ::close(fd);
  }
  ::fts_close(tree);
}

}  // namespace kubus::kubelet
