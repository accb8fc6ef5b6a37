// The limit of free disk space on a node that has --disk-limits-by-size.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>

namespace kubus::agents {

// A share that suits a small disk leaves hundreds of gigabytes of a large one unused. So Pods are
// evicted below 5 % or about 10 GiB, whichever is less. Warnings begin at twice that, and images go
// at three times that.
inline int eviction_percent(int64_t disk_bytes) {
  constexpr double kEnoughBytes = 10.0 * (1 << 30);
  double percent = 100 * kEnoughBytes / static_cast<double>(std::max<int64_t>(disk_bytes, 1));
  return static_cast<int>(std::clamp(std::round(percent), 1.0, 5.0));
}

}  // namespace kubus::agents
