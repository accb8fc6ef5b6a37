#include <net/if.h>
#include <poll.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <set>
#include <sstream>

#include "agents/machine/containerd/leftovers.h"

#include "agents/machine/containerd/containerd.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/host/os/programs.h"

namespace kubus::agents {
namespace {

namespace fs = std::filesystem;

constexpr int kKillTimeoutMs = 5000;

std::set<pid_t> all_processes() {
  std::set<pid_t> out;
  std::error_code code;
  for (const auto& entry : fs::directory_iterator("/proc", code)) {
    std::string name = entry.path().filename();
    if (!name.empty() && name.find_first_not_of("0123456789") == std::string::npos)
      out.insert(std::stoi(name));
  }
  return out;
}

pid_t parent_of(pid_t pid) {
  std::string stat = read_or_empty("/proc/" + std::to_string(pid) + "/stat");
  size_t end = stat.rfind(')');
  if (end == std::string::npos) return 0;
  std::istringstream rest(stat.substr(end + 2));
  char state = 0;
  pid_t parent = 0;
  rest >> state >> parent;
  return parent;
}

// A shim's command line has the socket of its containerd. Each runtime may have its own shim.
bool is_our_shim(pid_t pid, const std::string& socket) {
  std::string command = read_or_empty("/proc/" + std::to_string(pid) + "/cmdline");
  return command.find("containerd-shim-") < command.find('\0') &&
         command.find(socket) != std::string::npos;
}

// The shims and all their descendants.
std::set<pid_t> our_processes(const std::string& dir) {
  std::set<pid_t> ours = shims_of(dir), all = all_processes();
  for (bool grew = true; grew;) {
    grew = false;
    for (pid_t pid : all) {
      if (!ours.count(pid) && ours.count(parent_of(pid))) grew = ours.insert(pid).second || grew;
    }
  }
  return ours;
}

void kill_and_wait(pid_t pid) {
  int fd = static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
  if (fd < 0) return;
  ::syscall(SYS_pidfd_send_signal, fd, SIGKILL, nullptr, 0);
  pollfd p{fd, POLLIN, 0};
  ::poll(&p, 1, kKillTimeoutMs);
  ::close(fd);
}

ino_t inode_of(const std::string& path) {
  struct stat info {};
  return ::stat(path.c_str(), &info) == 0 ? info.st_ino : 0;
}

// The network namespaces of these processes, without this process's own.
std::set<ino_t> namespaces_of(const std::set<pid_t>& processes) {
  std::set<ino_t> out;
  for (pid_t pid : processes) out.insert(inode_of("/proc/" + std::to_string(pid) + "/ns/net"));
  out.erase(0);
  out.erase(inode_of("/proc/self/ns/net"));
  return out;
}

// The cgroups of the containers among these processes, as paths in each hierarchy.
std::set<std::string> cgroups_of(const std::set<pid_t>& processes) {
  std::set<std::string> out;
  for (pid_t pid : processes) {
    std::istringstream in(read_or_empty("/proc/" + std::to_string(pid) + "/cgroup"));
    for (std::string line; std::getline(in, line);) {
      std::string path = line.substr(line.rfind(':') + 1);
      if (path.starts_with("/k8s.io/") || path.starts_with("/kubus/")) out.insert(path);
    }
  }
  return out;
}

// Also removes those of their Pods. The kernel keeps groups that others use.
void remove_cgroups(const std::set<std::string>& paths) {
  const fs::path root = "/sys/fs/cgroup";
  std::vector<fs::path> hierarchies = {root};
  std::error_code code;
  for (const auto& entry : fs::directory_iterator(root, code)) {
    if (entry.is_directory(code) && !entry.is_symlink(code)) hierarchies.push_back(entry.path());
  }
  for (const fs::path& hierarchy : hierarchies) {
    for (fs::path at : paths) {
      for (; at != "/"; at = at.parent_path()) {
        if (::rmdir((hierarchy.string() + at.string()).c_str()) != 0) break;
      }
    }
  }
}

// containerd mounts the namespace of each sandbox in this directory.
void remove_namespaces(const std::set<ino_t>& ours) {
  std::error_code code;
  for (const auto& entry : fs::directory_iterator("/var/run/netns", code)) {
    std::string path = entry.path();
    if (!ours.count(inode_of(path))) continue;
    ::umount2(path.c_str(), MNT_DETACH);
    ::unlink(path.c_str());
  }
}

// Removes NAT rules that the network plugins couldn't remove.
void remove_rules(const std::string& network) {
  for (const std::string program : {"iptables", "ip6tables"}) {
    auto saved = run_program({program + "-save", "-t", "nat"}, Capture::kStdout);
    if (!saved || !saved->succeeded()) continue;
    std::string undo = undo_rules(saved->output, network);
    if (!undo.empty())
      (void)run_program({program + "-restore", "--noflush"}, Capture::kNothing, undo);
  }
}

// Removes the plugins' records of the network, and the sockets of shims.
void remove_traces(const std::string& dir, const std::string& network) {
  std::error_code code;
  for (const auto& entry : fs::directory_iterator("/var/lib/cni/results", code)) {
    if (entry.path().filename().string().rfind(network + "-", 0) == 0)
      ::unlink(entry.path().c_str());
  }
  std::string tasks = dir + "/state/io.containerd.runtime.v2.task/k8s.io";
  for (const auto& entry : fs::directory_iterator(tasks, code)) {
    std::string address = read_or_empty(entry.path().string() + "/address");
    if (address.rfind("unix://", 0) == 0) ::unlink(address.substr(7).c_str());
  }
}

}  // namespace

// `shared`: chains for all networks; the others belong to one Pod.
std::string undo_rules(const std::string& saved, const std::string& network) {
  std::set<std::string> chains,
      shared = {"CNI-HOSTPORT-DNAT", "CNI-HOSTPORT-MASQ", "CNI-HOSTPORT-SETMARK"};
  auto own = [&](const std::string& chain) {
    return chain.rfind("CNI-", 0) == 0 && !shared.count(chain);
  };
  std::string rules, mark = "name: \\\"" + network + "\\\" id:";
  std::istringstream in(saved);
  for (std::string line; std::getline(in, line);) {
    if (line.rfind("-A ", 0) != 0 || line.find(mark) == std::string::npos) continue;
    std::string chain = line.substr(3, line.find(' ', 3) - 3);
    size_t jump = line.rfind(" -j ");
    std::string target = jump == std::string::npos ? "" : line.substr(jump + 4);
    target = target.substr(0, target.find(' '));
    if (own(target)) chains.insert(target);
    if (own(chain)) {
      chains.insert(chain);
    } else {
      rules += "-D " + line.substr(3) + "\n";
    }
  }
  if (rules.empty() && chains.empty()) return "";
  for (const std::string& chain : chains) rules += "-F " + chain + "\n";
  for (const std::string& chain : chains) rules += "-X " + chain + "\n";
  return "*nat\n" + rules + "COMMIT\n";
}

std::set<pid_t> shims_of(const std::string& dir) {
  std::set<pid_t> out = all_processes();
  std::string socket = containerd_socket(dir);
  std::error_code code;
  std::string resolved = fs::weakly_canonical(dir, code);
  // A cluster in a container of this machine can have the same path for another directory.
  auto has_other_directory = [&](pid_t pid) {
    std::string theirs = "/proc/" + std::to_string(pid) + "/root" + resolved;
    return exists(theirs) && !fs::equivalent(theirs, resolved, code);
  };
  std::erase_if(out,
                [&](pid_t pid) { return !is_our_shim(pid, socket) || has_other_directory(pid); });
  return out;
}

Status unmount_entries_of(const std::string& dir) {
  Status out;
  std::error_code code;
  for (const auto& entry : fs::directory_iterator(dir, code)) {
    Status s = entry.is_symlink(code) ? Status() : unmount_below(entry.path());
    if (out) out = s;
  }
  return out;
}

void remove_pod_cgroups(const std::string& pods_dir) {
  std::set<std::string> paths;
  std::error_code code;
  for (const auto& entry : fs::directory_iterator(pods_dir, code))
    paths.insert("/kubus/" + entry.path().filename().string());
  remove_cgroups(paths);
}

Status remove_leftovers(const std::string& dir, const std::string&) {
  std::set<pid_t> processes = our_processes(dir);
  std::set<ino_t> namespaces = namespaces_of(processes);
  std::set<std::string> cgroups = cgroups_of(processes);
  for (pid_t pid : processes) kill_and_wait(pid);
  remove_cgroups(cgroups);
  std::string state = containerd_state(dir);
  // The runtime mounts only here. What is mounted elsewhere in `dir` is an administrator's disk.
  for (const std::string& top : {state, dir + "/root/tmpmounts", dir + "/runc", dir + "/crun"}) {
    if (Status s = unmount_entries_of(top); !s) return s;
  }
  remove_namespaces(namespaces);
  std::string bridge = bridge_name(dir);
  auto deleted = ::if_nametoindex(bridge.c_str()) == 0
                     ? Result<Ended>(Ended())
                     : run_program({"ip", "link", "delete", bridge}, Capture::kNothing);
  if (!deleted || !deleted->succeeded()) {
    return Error(Code::kInternal, "cannot remove the bridge " + bridge);
  }
  remove_rules(bridge);
  remove_traces(dir, bridge);
  std::error_code code;
  fs::remove_all(state, code);
  for (const char* sub : {"/addresses", "/state", "/runc", "/crun"})
    fs::remove_all(dir + sub, code);
  ::unlink(containerd_socket(dir).c_str());
  return {};
}

}  // namespace kubus::agents
