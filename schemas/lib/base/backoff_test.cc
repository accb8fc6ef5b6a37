#include "schemas/lib/base/backoff.h"

#include <gtest/gtest.h>

#include <chrono>

namespace kubus {
namespace {

TEST(BackoffDelay, DoublesUpToTheLimit) {
  EXPECT_EQ(backoff_delay(10, 75, -1), 10);
  EXPECT_EQ(backoff_delay(10, 75, 2), 40);
  EXPECT_EQ(backoff_delay(10, 75, 3), 75);
  EXPECT_EQ(backoff_delay(10, 5, 0), 5);
  EXPECT_EQ(backoff_delay(std::chrono::seconds(1), std::chrono::minutes(1), 9).count(), 60);
}

TEST(BackoffDelay, TakesAnyCount) {
  EXPECT_EQ(backoff_delay<int64_t>(3, INT64_MAX, INT64_MAX), INT64_MAX);
  EXPECT_EQ(backoff_delay(0, 5, INT64_MAX), 0);
}

}  // namespace
}  // namespace kubus
