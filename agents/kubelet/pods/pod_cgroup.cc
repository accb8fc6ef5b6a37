#include "agents/kubelet/pods/pod_cgroup.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

constexpr const char* kParent = "/kubus";

Status write(const std::string& path, const std::string& value) {
  return write_in_place(path, value)
             ? Status()
             : Status(Error(Code::kInternal, "can't write " + value + " to " + path));
}

Status make(const std::string& path) {
  std::error_code code;
  fs::create_directories(path, code);
  return code ? Status(Error(Code::kInternal, "can't create " + path + ": " + code.message()))
              : Status();
}

// Version 2 has weights from 1 to 10,000 in place of shares from 2 to 262,144.
int64_t weight_of(int64_t shares) {
  return 1 + (shares - 2) * 9999 / 262142;
}

// Returns the memory that the kernel could free only by killing. Version 1 refuses that itself.
int64_t unreclaimable_bytes(const std::string& cgroup) {
  std::ifstream stat(cgroup + "/memory.stat");
  int64_t sum = 0, bytes = 0;
  for (std::string name; stat >> name >> bytes;) {
    if (name == "anon" || name == "shmem") sum += bytes;
  }
  return sum;
}

Status limit_unified(const std::string& root, const std::string& path, const Resources& r,
                     bool with_memory) {
  const char* controllers = with_memory ? "+cpu +memory" : "+cpu";
  for (const std::string& above : {root, root + kParent}) {
    if (Status s = make(above); !s) return s;
    if (Status s = write(above + "/cgroup.subtree_control", controllers); !s) return s;
  }
  std::string at = root + path;
  if (Status s = make(at); !s) return s;
  if (Status s = write(at + "/cpu.weight", std::to_string(weight_of(r.cpu_shares))); !s) return s;
  if (r.cpu_quota_us > 0) {
    std::string most = std::to_string(r.cpu_quota_us) + " " + std::to_string(r.cpu_period_us);
    if (Status s = write(at + "/cpu.max", most); !s) return s;
  }
  if (!with_memory || r.memory_limit_bytes <= 0) return {};
  if (unreclaimable_bytes(at) > r.memory_limit_bytes)
    return Error(Code::kInvalid, "attempting to set the Pod's memory limit below current usage");
  return write(at + "/memory.max", std::to_string(r.memory_limit_bytes));
}

Status limit_by_controller(const std::string& root, const std::string& path, const Resources& r,
                           bool with_memory) {
  std::string cpu = root + "/cpu" + path, memory = root + "/memory" + path;
  if (Status s = make(cpu); !s) return s;
  if (Status s = write(cpu + "/cpu.shares", std::to_string(r.cpu_shares)); !s) return s;
  if (r.cpu_quota_us > 0) {
    Status s = write(cpu + "/cpu.cfs_period_us", std::to_string(r.cpu_period_us));
    if (s) s = write(cpu + "/cpu.cfs_quota_us", std::to_string(r.cpu_quota_us));
    if (!s) return s;
  }
  if (!with_memory) return {};
  if (Status s = make(memory); !s || r.memory_limit_bytes <= 0) return s;
  return write(memory + "/memory.limit_in_bytes", std::to_string(r.memory_limit_bytes));
}

}  // namespace

std::string pod_cgroup(const std::string& uid) {
  return kParent + ("/" + uid);
}

Status create_pod_cgroup(const std::string& uid, const Resources& limits, const std::string& root) {
  const Cgroups cgroups = find_controllers(root);
  auto* limit = cgroups.unified ? limit_unified : limit_by_controller;
  return limit(root, pod_cgroup(uid), limits, !cgroups.lacks_memory());
}

void remove_pod_cgroup(const std::string& uid, const std::string& root) {
  // The runtime creates it for every controller.
  auto remove = [&](const std::string& in) {
    if (::rmdir((in + pod_cgroup(uid)).c_str()) == 0) ::rmdir((in + kParent).c_str());
  };
  if (find_controllers(root).unified) return remove(root);
  std::error_code code;
  for (const auto& controller : fs::directory_iterator(root, code)) {
    if (!controller.is_symlink(code)) remove(controller.path().string());
  }
}

Status limit_processes(const std::string& container_id) {
  constexpr int64_t kParts = 5;
  int64_t ids = 0, threads = 0;
  std::ifstream("/proc/sys/kernel/pid_max") >> ids;
  std::ifstream("/proc/sys/kernel/threads-max") >> threads;
  const int64_t limit = std::min(ids, threads) / kParts;
  const std::string hierarchy = kCgroups + std::string(find_controllers().unified ? "" : "/pids");
  const auto found = find_containers(hierarchy, {container_id});
  if (found.empty() || limit == 0) return {};
  return write(hierarchy + found.begin()->second + "/pids.max", std::to_string(limit));
}

}  // namespace kubus::kubelet
