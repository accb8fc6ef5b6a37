#include "agents/kubelet/cri/unified.h"

#include <filesystem>

#include "services/common/host/system/cgroups.h"

namespace kubus::kubelet::cri {
namespace {

// The root cgroup never has this file, and the others only if the kernel accounts for swap.
bool accounts_for_swap(const std::string& root) {
  std::error_code code, ignored;
  for (std::filesystem::directory_iterator at(root, code), end; !code && at != end;
       at.increment(code)) {
    if (at->path().filename() == "memory.swap.max" ||
        std::filesystem::exists(at->path() / "memory.swap.max", ignored))
      return true;
  }
  return false;
}

}  // namespace

Labels unified_settings(const std::string& root) {
  const Cgroups cgroups = find_controllers(root);
  if (!cgroups.unified || !cgroups.controllers.contains("memory")) return {};
  Labels out{{"memory.oom.group", "1"}};
  if (accounts_for_swap(root)) out.emplace("memory.swap.max", "0");
  return out;
}

}  // namespace kubus::kubelet::cri
