// For adapters that call a library with global state both from the loop and from workers.
#pragma once

#include <mutex>

namespace kubus::bus {

// Blocks until no other thread holds the lock of the library that has the type `Handle`.
template <class Handle>
[[nodiscard]] std::unique_lock<std::mutex> lock_library() {
  static std::mutex mutex;
  return std::unique_lock(mutex);
}

}  // namespace kubus::bus
