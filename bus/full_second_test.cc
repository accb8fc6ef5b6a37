#include "bus/full_second.h"

#include <gtest/gtest.h>

namespace kubus::bus {
namespace {

using std::chrono::milliseconds;

// Returns the delay in milliseconds, when the wall clock is that far past a full second.
int64_t delay_at(int past_ms, int seconds) {
  struct StoppedClock : Clock {
    Instant now() const override { return {}; }
    int64_t wall_ns() const override { return wall.count(); }
    std::unique_ptr<Timer> after(Duration, std::function<void()>) override { return {}; }
    Duration wall{};
  } clock;
  clock.wall = std::chrono::seconds(1'800'000'000) + milliseconds(past_ms);
  return to_full_second(clock, std::chrono::seconds(seconds)) / milliseconds(1);
}

TEST(FullSecond, ShortensADelayAfterALateTimer) {
  EXPECT_EQ(delay_at(0, 1), 1000);
  EXPECT_EQ(delay_at(300, 1), 700);
  EXPECT_EQ(delay_at(900, 10), 9100);
}

TEST(FullSecond, SkipsTheSecondOfAnEarlyTimer) {
  EXPECT_EQ(delay_at(999, 1), 1001);
}

}  // namespace
}  // namespace kubus::bus
