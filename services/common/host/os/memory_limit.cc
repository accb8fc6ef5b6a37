#include "services/common/host/os/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "services/common/host/os/files.h"

namespace kubus {
namespace {

// In a container, the directories of the cgroup may be missing, and the top one has its limit.
uint64_t lowest_limit(const std::string& top, std::filesystem::path cgroup, const char* file) {
  uint64_t lowest = UINT64_MAX;
  for (;; cgroup = cgroup.parent_path()) {
    std::ifstream in(top + (cgroup / file).string());
    if (uint64_t limit = 0; in >> limit) lowest = std::min(lowest, limit);  // or "max"
    if (!cgroup.has_relative_path()) return lowest;
  }
}

}  // namespace

uint64_t memory_limit(const std::string& root) {
  auto lowest = static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::string top = root + "/sys/fs/cgroup";
  for (const std::string& line : read_lines(root + "/proc/self/cgroup")) {
    std::string cgroup = line.substr(std::min(line.find('/'), line.size()));
    if (line.starts_with("0::")) lowest = std::min(lowest, lowest_limit(top, cgroup, "memory.max"));
    if (line.find(":memory:") != line.npos)
      lowest = std::min(lowest, lowest_limit(top + "/memory", cgroup, "memory.limit_in_bytes"));
  }
  return lowest;
}

}  // namespace kubus
