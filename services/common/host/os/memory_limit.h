// How much memory this process and its children may use.
#pragma once

#include <cstdint>
#include <string>

namespace kubus {

// Returns the machine's memory in bytes, or the lowest limit of this process's cgroup and its
// ancestors if that is less. `root` precedes the paths in /proc and /sys.
uint64_t memory_limit(const std::string& root = "");

}  // namespace kubus
