#include "services/history/verdict/compared_requests.h"

#include <gtest/gtest.h>

#include <functional>
#include <random>

namespace kubus::verdict {
namespace {

constexpr int64_t kChange = 10'000, kWatchSeconds = 120;

// Returns the share of failures at so many seconds after the change, which may be negative.
using Shares = std::function<double(int64_t seconds)>;

// Judges every two seconds a change of a Service without a rollout, until there is a verdict.
// Returns it with its time.
std::pair<Outcome, int64_t> follow(const std::function<requests::Tally(int64_t seconds)>& step) {
  Facts facts{.changed_at = kChange};
  facts.subjects[{&schema::builtin_kind("", "services"), "shop", "web"}].watched.any_reason = true;
  for (int64_t at = -60;; at += requests::kIntervalSeconds) {
    requests::Tally tally = step(at);
    facts.figures.push_back(
        {{"shop", "ingresses", "front"}, "", kChange + at, 2, {{{"/", "web", "web-0"}, tally}}});
    facts.now = kChange + at + requests::kIntervalSeconds;
    facts.time_is_over = at >= kWatchSeconds;
    if (at < 0) continue;
    if (Outcome outcome = judge(facts).outcome; outcome != Outcome::kWaiting) return {outcome, at};
  }
}

std::pair<Outcome, int64_t> follow(int per_step, const Shares& share, uint32_t seed) {
  std::mt19937 random(seed);
  return follow([&](int64_t at) {
    requests::Tally out;
    std::bernoulli_distribution fails(share(at));
    for (int i = 0; i < per_step; ++i) out.count(fails(random) ? 500 : 200, 5);
    return out;
  });
}

TEST(ComparedRequests, ASteadyShareOfErrorsIsGood) {
  for (uint32_t seed = 0; seed < 240; ++seed) {
    double share = std::array{0.01, 0.05, 0.2, 0.5}.at(seed % 4);
    int per_step = std::array{2, 10, 100}.at(seed % 3);
    EXPECT_EQ(follow(
                  per_step, [&](int64_t) { return share; }, seed)
                  .first,
              Outcome::kGood)
        << seed;
  }
}

TEST(ComparedRequests, ARiseWithTheChangeIsBadBeforeTheTimeIsOver) {
  for (uint32_t seed = 0; seed < 20; ++seed) {
    auto [outcome, at] = follow(
        10, [](int64_t time) { return time < 0 ? 0.02 : 0.4; }, seed);
    EXPECT_EQ(outcome, Outcome::kBad) << seed;
    EXPECT_LT(at, 60) << seed;
  }
}

TEST(ComparedRequests, AnOutageThatIsOverIsNoMeasure) {
  auto share = [](int64_t time) { return time < -20 ? 1 : time < 0 ? 0 : 0.5; };
  EXPECT_EQ(follow(10, share, 1).first, Outcome::kBad);
}

TEST(ComparedRequests, ASmallShareIsBadAtTheEndOfTheTime) {
  EXPECT_EQ(follow(
                8, [](int64_t time) { return time < 0 ? 0 : 0.06; }, 1)
                .first,
            Outcome::kBad);
}

TEST(ComparedRequests, OtherAnswersCountOnlyInPlaceOfGoodOnes) {
  auto after = [](int good, int other, int status, uint64_t ms = 5) {
    auto step = [=](int64_t time) {
      requests::Tally out;
      for (int i = 0; i < (time < 0 ? 10 : good); ++i) out.count(200, 5);
      for (int i = 0; i < (time < 0 ? 0 : other); ++i) out.count(status, ms);
      return out;
    };
    return follow(step).first;
  };
  EXPECT_EQ(after(10, 50, 404), Outcome::kGood) << "a scanner";
  EXPECT_EQ(after(10, 50, 302), Outcome::kGood);
  EXPECT_EQ(after(8, 2, 403), Outcome::kGood);
  EXPECT_EQ(after(5, 5, 401), Outcome::kBad);
  EXPECT_EQ(after(0, 50, 302), Outcome::kBad) << "a loop";
  EXPECT_EQ(after(5, 5, 200, 4000), Outcome::kBad);
  EXPECT_EQ(after(0, 10, 200, 400), Outcome::kGood);
}

TEST(ComparedRequests, ErrorsThatAScannerProvokesAreNotBad) {
  auto step = [](int64_t time) {
    requests::Tally out;
    out.statuses = {0, 8, 0, time < 0 ? 0U : 5U, time < 0 ? 0U : 1U};
    return out;
  };
  EXPECT_EQ(follow(step).first, Outcome::kUnproven);
}

TEST(ComparedRequests, AnOutageThatGoesOnIsNotApproved) {
  auto share = [](int64_t) { return 1; };
  EXPECT_EQ(follow(10, share, 1).first, Outcome::kUnproven);
}

TEST(ComparedRequests, TheRefusalsOfAStoppingPodDoNotExcuseItsSuccessor) {
  Facts facts{.changed_at = kChange, .now = kChange + 60, .time_is_over = true};
  releases::Rollout& rollout =
      facts.subjects[{&schema::builtin_kind("apps", "deployments"), "shop", "web"}].rollout;
  rollout.pods = {{.last = {.name = "old"}, .ending_since = kChange},
                  {.last = {.name = "new"}, .is_new = true}};
  auto add = [&](int64_t at, const char* pod, int status) {
    facts.tests.push_back({{"shop", "ingresses", "front"}, "", kChange + at, 1, {}});
    for (int i = 0; i < 4; ++i) facts.tests.back().rows[{"/", "", pod}].count(status, 5);
  };
  add(-1, "old", 200);
  add(0, "old", 503);
  for (int64_t at = 10; at < 60; at += 2) add(at, "new", 500);
  EXPECT_EQ(judge(facts).rule, "RequestsWorse");
  rollout.pods.front().ending_since = 0;
  EXPECT_EQ(judge(facts).rule, "OldPodsFail");
}

TEST(ComparedRequests, ABurstThatEndsIsGood) {
  EXPECT_EQ(follow(
                10, [](int64_t time) { return time >= 0 && time < 10 ? 1 : 0; }, 1)
                .first,
            Outcome::kGood);
}

TEST(ComparedRequests, AnOutageThatBeginsLaterIsNotProvenToFollowFromTheChange) {
  EXPECT_EQ(follow(
                10, [](int64_t time) { return time >= 60 ? 1 : 0; }, 1)
                .first,
            Outcome::kUnproven);
}

TEST(ComparedRequests, AnOutageThatBeganJustBeforeIsNotBad) {
  for (int64_t lead : {4, 10, 20, 40})
    EXPECT_NE(follow(
                  10, [&](int64_t time) { return time >= -lead ? 1 : 0; }, 1)
                  .first,
              Outcome::kBad)
        << lead;
}

}  // namespace
}  // namespace kubus::verdict
