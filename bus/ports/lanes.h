// Lanes of Workers for jobs that may never end.
#pragma once

#include <string>
#include <string_view>

namespace kubus::bus {

inline constexpr std::string_view kHangingLanePrefix = "may hang: ";

// Returns a lane whose jobs take no thread from other lanes, and don't keep the process from
// ending. It has a thread while it has jobs, so the caller must bound the number of such lanes. A
// job can outlive everything else in the process, and must own all that it uses.
inline std::string hanging_lane(std::string_view name) {
  return std::string(kHangingLanePrefix).append(name);
}

}  // namespace kubus::bus
