#include "services/history/verdict/aftermath.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace kubus::verdict {
namespace {

TEST(SiteHealth, GoodTestRequestsDoNotProveTheRepairOfWhatFailedForVisitors) {
  constexpr int64_t kChange = 1000, kRevert = 1030;
  Facts facts{.changed_at = kChange, .now = kRevert + 10};
  facts.subjects[{&schema::builtin_kind("", "services"), "shop", "web"}].watched.any_reason = true;
  auto add = [](std::vector<requests::Figures>* to, int64_t time, int status) {
    to->push_back({{"shop", "ingresses", "front"}, "", time, 2, {}});
    for (int i = 0; i < 10; ++i) to->back().rows[{"/", "web", "web-0"}].count(status, 5);
  };
  add(&facts.figures, kChange - 10, 200);
  add(&facts.figures, kChange + 10, 500);
  add(&facts.tests, kRevert + 2, 200);
  EXPECT_FALSE(site_health(facts, kRevert).works);
  EXPECT_FALSE(site_health(facts, kRevert).failing);
  add(&facts.figures, kRevert + 2, 200);
  EXPECT_TRUE(site_health(facts, kRevert).works);
  add(&facts.figures, kRevert + 4, 500);
  EXPECT_FALSE(site_health(facts, kRevert).works);
  EXPECT_EQ(site_health(facts, kRevert).failures.bad, 10U);
}

}  // namespace
}  // namespace kubus::verdict
