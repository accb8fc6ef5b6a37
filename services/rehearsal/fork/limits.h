// What one rehearsal may use.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

#include "bus/ports/clock.h"

namespace kubus::rehearsal {

struct Limits {
  // Returns true once the real time is used up. It is called often. A fork has no real clock, so
  // there is no such limit if this is not set.
  std::function<bool()> expired = {};
  // Of one call of Fork::run_to_rest().
  bus::Duration virtual_time = std::chrono::hours(6);
  // The size of all objects of a snapshot.
  uint64_t snapshot_bytes = uint64_t{512} << 20;
  // The size of all changes in one fork.
  uint64_t written_bytes = uint64_t{512} << 20;
};

}  // namespace kubus::rehearsal
