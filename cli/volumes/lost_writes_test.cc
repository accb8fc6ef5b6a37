#include "cli/volumes/lost_writes.h"

#include <gtest/gtest.h>

namespace kubus::cli {
namespace {

moves::Move switch_at(int64_t time, const char* source, const char* target) {
  moves::Move out;
  out.phase = moves::kSucceeded;
  out.phase_time = time;
  out.source = source;
  out.target = target;
  out.volumes.emplace_back().claim = "data";
  return out;
}

TEST(LostWritesTest, AreOnTheOldNodeFromTheCopyUntilTheClaimReturns) {
  std::vector all{switch_at(50, "b", "a"), switch_at(200, "a", "b"), switch_at(300, "b", "a")};
  EXPECT_FALSE(has_lost_writes(all, "data", "a", 250));
  all[1].failover = moves::Failover{.node = "a"};
  all[1].copy.time = 100;
  for (int64_t time : {100, 200, 299}) EXPECT_TRUE(has_lost_writes(all, "data", "a", time));
  for (int64_t time : {99, 300}) EXPECT_FALSE(has_lost_writes(all, "data", "a", time));
  EXPECT_FALSE(has_lost_writes(all, "data", "b", 250));
  EXPECT_FALSE(has_lost_writes(all, "other", "a", 250));
  all[1].phase = moves::kFailed;
  EXPECT_FALSE(has_lost_writes(all, "data", "a", 250));
}

}  // namespace
}  // namespace kubus::cli
