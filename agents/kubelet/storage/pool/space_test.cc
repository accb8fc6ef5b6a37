#include "agents/kubelet/storage/pool/space.h"

#include <gtest/gtest.h>

namespace kubus::kubelet {
namespace {

constexpr int64_t kMegabyte = 1'000'000, kGigabyte = 1000 * kMegabyte;

PoolPressure pressure(int64_t total, int64_t available, const std::vector<ClaimUse>& volumes) {
  return pressure_of({total, available}, volumes);
}

TEST(PoolPressure, KeepsRoomToRewriteAllClaims) {
  const std::vector<ClaimUse> claims{{10 * kGigabyte, 500 * kMegabyte},
                                     {10 * kGigabyte, 400 * kMegabyte}};
  EXPECT_EQ(pressure(2 * kGigabyte, 1000 * kMegabyte, claims), PoolPressure::kRoomy);
  EXPECT_EQ(pressure(2 * kGigabyte, 900 * kMegabyte, claims), PoolPressure::kCalm);
  EXPECT_EQ(pressure(2 * kGigabyte, 899 * kMegabyte, claims), PoolPressure::kShort);
  EXPECT_EQ(pressure_of({2 * kGigabyte, kGigabyte, 101 * kMegabyte}, claims), PoolPressure::kShort);
}

TEST(PoolPressure, KeepsRoomToGrowButNotForSizesBeyondThePool) {
  EXPECT_EQ(pressure(900 * kMegabyte, 249 * kMegabyte, {{250 * kMegabyte, 0}}),
            PoolPressure::kShort);
  EXPECT_EQ(pressure(900 * kMegabyte, 300 * kMegabyte, {{INT64_MAX, 0}, {INT64_MAX, 0}}),
            PoolPressure::kCalm);
}

TEST(PoolPressure, ALargePoolKeepsHeldSnapshotsUntilItsLastTenth) {
  const std::vector<ClaimUse> claims{{80 * kGigabyte, 70 * kGigabyte}};
  EXPECT_EQ(pressure(100 * kGigabyte, 25 * kGigabyte, claims), PoolPressure::kRoomy);
  EXPECT_EQ(pressure(100 * kGigabyte, 19 * kGigabyte, claims), PoolPressure::kTight);
  EXPECT_EQ(pressure(100 * kGigabyte, 9 * kGigabyte, claims), PoolPressure::kShort);
}

class PoolShortages : public testing::Test {
 protected:
  PoolShortage after(int64_t seconds, PoolPressure level) {
    survey.pressure = level;
    judge.update(survey, now);
    judge.update(survey, now += seconds);
    return judge.shortage();
  }

  ShortageJudge::Survey survey{.space = {1000, 150}};
  ShortageJudge judge;
  int64_t now = 0;
};

TEST_F(PoolShortages, PruningComesFirst) {
  survey.will_yield = true;
  EXPECT_EQ(after(3600, PoolPressure::kTight), PoolShortage::kNone);
  survey.will_yield = false;
  EXPECT_EQ(after(59, PoolPressure::kTight), PoolShortage::kNone);
  EXPECT_EQ(after(1, PoolPressure::kTight), PoolShortage::kFull);
}

TEST_F(PoolShortages, OneOutlastsARestart) {
  EXPECT_EQ(after(0, PoolPressure::kTight), PoolShortage::kFull);
}

TEST_F(PoolShortages, OnlyRoomEndsOne) {
  survey.space.available = 40;
  EXPECT_EQ(after(0, PoolPressure::kShort), PoolShortage::kFull);
  survey.will_yield = true;
  EXPECT_EQ(after(3600, PoolPressure::kTight), PoolShortage::kFull);
  EXPECT_EQ(after(599, PoolPressure::kCalm), PoolShortage::kFull);
  EXPECT_EQ(after(1, PoolPressure::kCalm), PoolShortage::kNone);
}

TEST_F(PoolShortages, SetAsideFilesAreReportedWhileThereIsRoom) {
  for (const auto& [bytes, expected] : {std::pair(200, PoolShortage::kNone),
                                        {201, PoolShortage::kSetAside},
                                        {151, PoolShortage::kSetAside},
                                        {150, PoolShortage::kNone}}) {
    survey.set_aside_bytes = bytes;
    EXPECT_EQ(after(1, PoolPressure::kRoomy), expected) << bytes;
  }
}

TEST(PoolQuotas, AreEntireIfNoNeighbourCanBeHarmed) {
  using Quotas = std::vector<int64_t>;
  EXPECT_EQ(plan_quotas({1000, 10}, {{"shop", 5000, 900, 1}, {"shop", 50, 10, 1}}),
            (Quotas{10'000, 100}));
  EXPECT_EQ(plan_quotas({1000, 10}, {{"shop", 300, 200, 1}, {"blog", 100, 10, 1}}),
            (Quotas{600, 200}));
}

TEST(PoolQuotas, AClaimThatGrowsWithoutEndLeavesItsNeighbourRoom) {
  for (const size_t first : {0U, 1U}) {
    std::vector<QuotaUse> claims{{"shop", 5000, 100, 10'000}, {"blog", 5000, 100, 10'000}};
    auto fill = [&](QuotaUse* grows) {
      for (int survey = 0; survey < 10; ++survey) {
        const auto quotas = plan_quotas({1000, 1000 - claims[0].used - claims[1].used}, claims);
        for (size_t i = 0; i < claims.size(); ++i) claims[i].quota = quotas[i];
        grows->used = grows->quota;
      }
    };
    fill(&claims[first]);
    EXPECT_EQ(claims[first].used, 850);
    fill(&claims[1 - first]);
    EXPECT_EQ(claims[1 - first].used, 150);
  }
}

TEST(PoolQuotas, ClaimsOfOneNamespaceShareItsPart) {
  const std::vector<QuotaUse> claims{{"shop", 5000, 100}, {"shop", 5000, 100}, {"blog", 5000, 100}};
  EXPECT_EQ(plan_quotas({1000, 700}, claims), (std::vector<int64_t>{725, 725, 750}));
  EXPECT_EQ(plan_quotas({1000, 10}, claims), (std::vector<int64_t>{125, 125, 150}));
}

TEST(PoolQuotas, AFurtherClaimGetsNoNewPart) {
  EXPECT_EQ(
      plan_quotas({1000, 50},
                  {{"shop", 5000, 850, 850}, {"shop", 5000, 0, 10'000}, {"blog", 5000, 100, 150}}),
      (std::vector<int64_t>{850, 1, 150}));
}

TEST(PoolShares, AreEqualAndCountAllVolumesOfANamespace) {
  using Names = std::set<std::string>;
  auto above = [](int64_t first, int64_t second, int64_t of_shop) {
    return namespaces_above_share(1000, {{.ns = "blog", .used = first},
                                         {.ns = "blog", .used = second},
                                         {.ns = "shop", .used = of_shop}});
  };
  EXPECT_EQ(above(300, 300, 300), Names{"blog"});
  EXPECT_EQ(above(100, 100, 700), Names{"shop"});
  EXPECT_EQ(above(250, 250, 500), Names());
  EXPECT_EQ(namespaces_above_share(1000, {{.ns = "blog", .used = 990}}), Names());
}

TEST(PoolChunks, LeaveRoomForMetadata) {
  auto plan = [](int64_t allocated, int64_t free_in_data, int64_t metadata, int64_t used) {
    return plan_chunks({1000 * kMegabyte, allocated * kMegabyte, free_in_data * kMegabyte,
                        metadata * kMegabyte, used * kMegabyte});
  };
  EXPECT_EQ(plan(20, 8, 8, 0), ChunkWork::kRenewMetadata);
  EXPECT_EQ(plan(901, 200, 8, 0), ChunkWork::kFreeAChunk);
  EXPECT_EQ(plan(901, 200, 100, 51), ChunkWork::kFreeAChunk);
  EXPECT_EQ(plan(901, 200, 100, 50), ChunkWork::kNone);
  EXPECT_EQ(plan(900, 200, 100, 99), ChunkWork::kNone);
  EXPECT_EQ(plan(901, 199, 100, 99), ChunkWork::kNone);
}

TEST(PoolChunks, MetadataLacksRoomHoweverMuchTheDataHas) {
  auto lacks = [](int64_t allocated, int64_t metadata, int64_t used) {
    return lacks_room_for_metadata({1000 * kMegabyte, allocated * kMegabyte, 203 * kMegabyte,
                                    metadata * kMegabyte, used * kMegabyte, 5 * kMegabyte});
  };
  EXPECT_TRUE(lacks(999, 8, 1));
  EXPECT_FALSE(lacks(900, 8, 1));
  EXPECT_FALSE(lacks(999, 100, 60)) << "a compaction gets its chance first";
  EXPECT_TRUE(lacks(999, 100, 90));
  EXPECT_FALSE(lacks_room_for_metadata({}));
}

}  // namespace
}  // namespace kubus::kubelet
