// Clock on an Asio loop. Timers fire in the order in which they are due. If many are, the loop
// reads its sockets every few milliseconds between them, so that a process that is behind receives
// its replies instead of repeating its requests. A timer's function must neither throw nor run the
// loop. Loop thread only.
#pragma once

#include <boost/asio/io_context.hpp>

#include "bus/ports/clock.h"

namespace kubus::bus {

class LoopClock : public Clock {
 public:
  explicit LoopClock(boost::asio::io_context& loop);
  Instant now() const override;
  int64_t wall_ns() const override;
  std::unique_ptr<Timer> after(Duration delay, std::function<void()> f) override;

 private:
  class Schedule;
  std::shared_ptr<Schedule> schedule_;  // timers may outlive the clock
};

}  // namespace kubus::bus
