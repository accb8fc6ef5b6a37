#include "agents/kubelet/volumes/views.h"

#include <fcntl.h>
#include <linux/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>

#include "agents/kubelet/volumes/ownership.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

Status create_target(const std::string& from, const std::string& to) {
  std::error_code code;
  bool directory = fs::is_directory(from, code);
  fs::create_directories(directory ? fs::path(to) : fs::path(to).parent_path(), code);
  if (!directory && !code) std::ofstream(to).flush();
  return fs::exists(to, code) ? Status() : Status(Error(Code::kInternal, "can't create " + to));
}

// `scope`: 0 or AT_RECURSIVE. Sets errno if it fails.
bool mount_copy(const std::string& from, const std::string& to, int scope, uint64_t attributes) {
  auto tree = static_cast<int>(::syscall(SYS_open_tree, AT_FDCWD, from.c_str(),
                                         OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | scope));
  mount_attr wanted{};
  wanted.attr_set = attributes;
  // Otherwise unmounting the copy would unmount what is below the original, too.
  wanted.propagation = MS_PRIVATE;
  bool done =
      tree >= 0 &&
      ::syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH | scope, &wanted, sizeof wanted) == 0 &&
      ::syscall(SYS_move_mount, tree, "", AT_FDCWD, to.c_str(), MOVE_MOUNT_F_EMPTY_PATH) == 0;
  int why = errno;
  if (tree >= 0) ::close(tree);
  errno = why;
  return done;
}

}  // namespace

bool is_same_directory(const std::string& one, const std::string& other) {
  struct statx a {};
  struct statx b {};
  return ::statx(AT_FDCWD, one.c_str(), AT_STATX_DONT_SYNC, STATX_INO, &a) == 0 &&
         ::statx(AT_FDCWD, other.c_str(), AT_STATX_DONT_SYNC, STATX_INO, &b) == 0 &&
         a.stx_ino == b.stx_ino && a.stx_dev_major == b.stx_dev_major &&
         a.stx_dev_minor == b.stx_dev_minor;
}

Status mount_read_only(const std::string& from, const std::string& to) {
  if (Status s = create_target(from, to); !s) return s;
  if (is_mounted(to) || mount_copy(from, to, AT_RECURSIVE, MOUNT_ATTR_RDONLY)) return {};
  return errno_error("can't mount " + from + " read-only at " + to);
}

Status show_directory(const std::string& from, const std::string& to) {
  if (is_same_directory(from, to)) return {};
  if (Status s = is_mount_root(to) ? unmount_below(to) : Status(); !s) return s;
  if (Status s = make_directories(to); !s) return s;
  // Not recursive: a local volume may contain the state directory, with the mounts of all Pods.
  if (mount_copy(from, to, 0, 0)) return {};
  Error error = errno_error("can't mount " + from + " at " + to);
  ::rmdir(to.c_str());
  return error;
}

Status show_device(const std::string& device, const std::string& to) {
  if (Status s = make_directories(fs::path(to).parent_path()); !s) return s;
  if (::symlink(device.c_str(), to.c_str()) == 0 || errno == EEXIST) return {};
  return errno_error("can't create " + to);
}

}  // namespace kubus::kubelet
