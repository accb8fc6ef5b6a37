#include "agents/machine/setup/container.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>

#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

bool may_create_containers() {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  if (::syscall(SYS_capget, &header, sets.data()) != 0) return true;
  constexpr uint32_t kNeeded = CAP_TO_MASK(CAP_SYS_ADMIN) | CAP_TO_MASK(CAP_NET_ADMIN);
  return (sets[0].effective & kNeeded) == kNeeded;
}

// The kernel refuses an overlay whose upper layer is on another overlay.
bool would_nest_overlays(const Layout& layout) {
  std::error_code code;
  // A drop-in may name another directory or another snapshotter.
  if (!std::filesystem::is_empty(layout.containerd() + "/config.d", code) && !code) return false;
  std::filesystem::path dir = layout.containerd() + "/root";
  while (!exists(dir) && dir.has_relative_path()) dir = dir.parent_path();
  struct statfs disk {};
  return ::statfs(dir.c_str(), &disk) == 0 && disk.f_type == OVERLAYFS_SUPER_MAGIC;
}

// The owner of a lock has no pid outside its namespace of processes, so lock_owner() misses it.
bool runs_in_another_container(const Layout& layout) {
  int fd = ::open(layout.lock().c_str(), O_RDWR | O_CLOEXEC);
  if (fd < 0) return false;
  struct flock lock {};
  lock.l_type = F_WRLCK;
  bool locked = ::fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  ::close(fd);
  return locked && lock.l_pid == 0;
}

}  // namespace

void delegate_cgroups() {
  constexpr int kTries = 10;  // a process may fork while it is being moved
  const std::string root = "/sys/fs/cgroup", leaf = root + "/init";
  // Only a machine's own root lacks this file, and only it may have both processes and controllers.
  if (!exists(root + "/cgroup.type")) return;
  for (int i = 0; i < kTries; ++i) {
    std::vector<std::string> processes = read_lines(root + "/cgroup.procs");
    if (processes.empty()) break;
    ::mkdir(leaf.c_str(), 0755);
    for (const std::string& pid : processes) (void)write_in_place(leaf + "/cgroup.procs", pid);
  }
  // One by one: a controller that is refused must not keep the others off.
  std::ifstream controllers(root + "/cgroup.controllers");
  for (std::string name; controllers >> name;)
    (void)write_in_place(root + "/cgroup.subtree_control", "+" + name);
}

std::vector<Finding> check_container(const ClusterConfig& config, const Layout& layout) {
  if (runs_in_another_container(layout)) {
    return {{"the cluster in " + layout.dir + " already runs outside this container",
             "stop it there, or give this container another volume"}};
  }
  if (config.node.empty() || !config.runtime_endpoint.empty() || ::geteuid() != 0) return {};
  if (!may_create_containers()) {
    return {{"Pods need CAP_SYS_ADMIN and CAP_NET_ADMIN, which only a privileged container has",
             "run the container with --privileged, or create a cluster of simulated nodes with "
             "`kubus up --foreground --hollow 3`"}};
  }
  if (would_nest_overlays(layout)) {
    return {{layout.dir + " is on an overlay file system, where containerd can't run containers",
             "mount a volume there, or choose another directory with --state"}};
  }
  return {};
}

}  // namespace kubus::machine
