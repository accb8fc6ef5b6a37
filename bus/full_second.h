// Periodic messages of nodes go out on the full second. The bus servers, the store and the
// controllers then wake up once for all nodes whose clocks agree, instead of once for each node.
#pragma once

#include "bus/ports/clock.h"

namespace kubus::bus {

// Returns the longest delay that ends on a full second of the wall clock, up to slightly more than
// `delay`: a timer that fired just before the second must not fire for it again. `delay` must be
// at least a second.
inline Duration to_full_second(const Clock& clock, Duration delay) {
  constexpr Duration kSlack = std::chrono::milliseconds(20);
  Duration longest = delay + kSlack;
  return longest - (Duration(clock.wall_ns()) + longest) % std::chrono::seconds(1);
}

}  // namespace kubus::bus
