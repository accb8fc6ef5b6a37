#include "services/common/kinds/calls/worsening.h"

#include <gtest/gtest.h>

#include <random>

namespace kubus::calls {
namespace {

class Worsenings : public testing::Test {
 protected:
  void pass(int seconds, const std::map<std::string, Tally>& by_peer) {
    for (const int64_t end = now_ + seconds; now_ < end; now_ += 2) {
      Figures one{.start = now_, .seconds = 2};
      for (const auto& [name, tally] : by_peer)
        one.rows[{"deployment/web", "web-1", {PeerType::kService, name, 80}}] = tally;
      figures_.push_back(decode(encode(one)).value_or(Figures()));
    }
  }
  std::optional<Worsening> of(const std::string& name) const {
    return worsening_of(timelines_in(figures_, now_).at("deployment/web"),
                        {PeerType::kService, name, 80}, now_);
  }

  int64_t now_ = 1000;
  std::vector<Figures> figures_;
};

TEST_F(Worsenings, EarlierErrorsOfAnotherKindDoNotDateTheOnset) {
  pass(100, {{"db", {.answers = 4}}});
  pass(60, {{"db", {.answers = 4, .errors = 4}}});
  pass(20, {{"db", {.refused = 4}}});
  const Worsening worse = of("db").value_or(Worsening());
  EXPECT_EQ(worse.failure, Failure::kRefused);
  EXPECT_EQ(worse.rise.start, 1160);
}

TEST_F(Worsenings, CallsThatHaveAlwaysFailedOrHaveRecoveredAreNotWorse) {
  pass(100, {{"db", {.answers = 4}}, {"traces", {.refused = 1}}});
  pass(20, {{"db", {.refused = 4}}, {"traces", {.refused = 1}}});
  pass(20, {{"db", {.answers = 4}}, {"traces", {.refused = 1}}});
  EXPECT_FALSE(of("db"));
  EXPECT_FALSE(of("traces"));
}

TEST_F(Worsenings, BurstsAreOneRiseUntilTheyEnd) {
  pass(100, {{"db", {.answers = 4}}});
  for (int i = 0; i < 3; ++i) {
    pass(2, {{"db", {.refused = 6}}});
    pass(24, {{"db", {.answers = 4}}});
  }
  EXPECT_EQ(of("db").value_or(Worsening()).rise.start, 1100);
  pass(40, {{"db", {.answers = 4}}});
  EXPECT_FALSE(of("db"));
}

TEST_F(Worsenings, RareErrorsAroundAnOutageAreNoBurstsOfIt) {
  auto pass_with_rare_errors = [&] {
    for (int i = 0; i < 6; ++i) {
      pass(2, {{"db", {.answers = 4, .errors = 1}}});
      pass(10, {{"db", {.answers = 4}}});
    }
  };
  pass(20, {{"db", {.answers = 4}}});
  pass_with_rare_errors();
  pass(60, {{"db", {.answers = 4, .errors = 4}}});
  EXPECT_TRUE(of("db"));
  pass_with_rare_errors();
  EXPECT_FALSE(of("db"));
}

TEST_F(Worsenings, UsualErrorsAreNotNewAfterATimeWithoutAnswers) {
  pass(100, {{"db", {.answers = 10, .errors = 1}}});
  pass(80, {{"db", {.refused = 10}}});
  for (int i = 0; i < 30; ++i) {
    pass(10, {{"db", {.answers = 10, .errors = 1}}});
    EXPECT_FALSE(of("db")) << i;
  }
}

TEST_F(Worsenings, CallsWithAShortPastAreDatedByTheWorkloadsOtherCalls) {
  pass(2, {{"names", {.answers = 4, .errors = 1}}});
  pass(300, {{"db", {.answers = 4}}});
  pass(16, {{"names", {.answers = 1, .errors = 1}}});
  EXPECT_EQ(of("names").value_or(Worsening()).rise.earliest, 1300);
}

TEST_F(Worsenings, APeerThatReplacesAnotherIsNewDespiteLongPauses) {
  pass(60, {{"db", {.answers = 4}}});
  for (int i = 0; i < 3; ++i) {
    pass(2, {{"typo", {.refused = 3}}});
    pass(40, {});
  }
  EXPECT_TRUE(of("typo").value_or(Worsening()).new_peer);
}

TEST_F(Worsenings, ARareCallIsNotTakenForANewOne) {
  for (int i = 0; i < 6; ++i) {
    pass(60, {{"db", {.answers = 4}}});
    pass(2, {{"updates", {.unanswered = 2}}});
  }
  pass(20, {{"typo", {.refused = 4}}});
  EXPECT_FALSE(of("updates"));
  EXPECT_TRUE(of("typo").value_or(Worsening()).new_peer);
}

TEST_F(Worsenings, BackgroundErrorsAreSeldomTakenForARise) {
  int rises = 0;
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    figures_.clear();
    for (int i = 0; i < 200; ++i) pass(2, {{"db", {.answers = 2, .errors = random() % 10 / 9}}});
    if (of("db")) ++rises;
  }
  EXPECT_LE(rises, 1);
}

}  // namespace
}  // namespace kubus::calls
