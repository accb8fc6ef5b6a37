// Waits for other processes.
#pragma once

#include <poll.h>

#include <chrono>
#include <functional>

namespace kubus::ingress {

// Blocks until `done` returns true. Returns false if it doesn't within about that time.
inline bool wait_until(std::chrono::seconds limit, const std::function<bool()>& done,
                       std::chrono::milliseconds pause = std::chrono::milliseconds(10)) {
  for (auto left = limit / pause; left > 0; --left) {
    if (done()) return true;
    ::poll(nullptr, 0, static_cast<int>(pause.count()));
  }
  return false;
}

}  // namespace kubus::ingress
