// Calls functions after delays, unless it is destroyed first. A function may destroy it.
#pragma once

#include <list>

#include "bus/ports/ports.h"

namespace kubus::sim {

class Delays {
 public:
  explicit Delays(bus::Ports ports) : ports_(ports) {}

  // The delay is random.
  void add(uint64_t max_ms, std::function<void()> f) {
    add_exactly(std::chrono::milliseconds(ports_.random.below(max_ms)), std::move(f));
  }
  void add_exactly(bus::Duration delay, std::function<void()> f) {
    auto at = timers_.emplace(timers_.end());
    *at = ports_.clock.after(delay, [this, at, f = std::move(f)] {
      std::unique_ptr<bus::Timer> running = std::move(*at);
      timers_.erase(at);
      f();
    });
  }
  void cancel_all() { timers_.clear(); }

 private:
  bus::Ports ports_;
  std::list<std::unique_ptr<bus::Timer>> timers_;
};

}  // namespace kubus::sim
