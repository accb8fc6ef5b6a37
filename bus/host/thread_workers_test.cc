#include "bus/host/thread_workers.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <future>

namespace kubus::bus {
namespace {

// Returns a function for the end of a job, and sets `ended` to what waits for its call.
std::function<void()> signal_of(std::future<void>* ended) {
  auto promise = std::make_shared<std::promise<void>>();
  *ended = promise->get_future();
  return [promise] { promise->set_value(); };
}

TEST(ThreadWorkers, RunsEachLaneInOrderBesideABlockedOne) {
  constexpr size_t kRounds = 500, kLanes = 3, kJobs = 2 * kLanes;
  std::array<std::vector<size_t>, kLanes> ran;
  ThreadWorkers workers(3, [](const std::function<void()>& done) { done(); });
  std::promise<void> release;  // its destruction ends the blocked job
  workers.run(
      "blocked", [released = release.get_future().share()] { released.wait(); }, [] {});
  for (size_t round = 0; round < kRounds; ++round) {
    std::array<std::future<void>, kJobs> ends;
    for (size_t i = 0; i < kJobs; ++i) {
      auto job = [&ran, i, round] { ran[i % kLanes].push_back(round * kJobs + i); };
      workers.run(std::to_string(i % kLanes), job, signal_of(&ends[i]));
    }
    for (const auto& end : ends)
      ASSERT_EQ(end.wait_for(std::chrono::seconds(30)), std::future_status::ready);
  }
  for (const auto& lane : ran) {
    EXPECT_EQ(lane.size(), 2 * kRounds);
    EXPECT_TRUE(std::ranges::is_sorted(lane));
  }
}

}  // namespace
}  // namespace kubus::bus
