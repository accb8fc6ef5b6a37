#include "agents/kubelet/volumes/read_only.h"

#include <fcntl.h>
#include <linux/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "agents/kubelet/volumes/ownership.h"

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

}  // namespace

Status mount_read_only(const std::string& from, const std::string& to) {
  if (Status s = create_target(from, to); !s) return s;
  if (is_mounted(to)) return {};
  auto tree = static_cast<int>(::syscall(SYS_open_tree, AT_FDCWD, from.c_str(),
                                         OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE));
  mount_attr read_only{};
  read_only.attr_set = MOUNT_ATTR_RDONLY;
  // Otherwise unmounting the copy would unmount what is below the original, too.
  read_only.propagation = MS_PRIVATE;
  bool done =
      tree >= 0 &&
      ::syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &read_only,
                sizeof read_only) == 0 &&
      ::syscall(SYS_move_mount, tree, "", AT_FDCWD, to.c_str(), MOVE_MOUNT_F_EMPTY_PATH) == 0;
  int why = errno;
  if (tree >= 0) ::close(tree);
  if (done) return {};
  return Error(Code::kInternal,
               "can't mount " + from + " read-only at " + to + ": " + std::strerror(why));
}

}  // namespace kubus::kubelet
