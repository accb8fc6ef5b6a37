// The disk space that files take.
#pragma once

#include <cstdint>
#include <string>

namespace kubus::kubelet {

struct TreeSize {
  int64_t bytes = 0, inodes = 0;
  bool has_holes = false;  // a file takes less space than its size
};

// Returns what everything below `dir` takes, without what is mounted there; nothing if
// it doesn't exist. Takes long for many files: call it on a worker thread.
TreeSize size_below(const std::string& dir);

}  // namespace kubus::kubelet
