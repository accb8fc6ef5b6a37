#include "services/controllers/problems/call_detector.h"

#include <gtest/gtest.h>

namespace kubus::controllers::problems {
namespace {

struct CallDetection : ::testing::Test {
  // Repeats the interval, and returns whether there is an alarm at the end.
  bool run(int64_t seconds, const CallDetector::Interval& interval, int64_t every = 2) {
    for (; seconds > 0; seconds -= every)
      detector.add(now += every, interval, [this](const auto&, int64_t) { return excused; });
    return detector.alarm().has_value();
  }

  const calls::Peer db{calls::PeerType::kService, "db", 5432}, dns{calls::PeerType::kDns, "", 53},
      outside{calls::PeerType::kAddress, "2001:db8::1", 443};
  const calls::Tally good{.answers = 4}, refused{.refused = 4}, errors{.answers = 2, .errors = 2};
  CallDetector detector;
  int64_t now = 100'000;
  bool excused = false;
};

TEST_F(CallDetection, OpensForLastingFailuresAndEndsByGoodCalls) {
  for (int outage = 0; outage < 3; ++outage) {
    EXPECT_FALSE(run(120, {{db, good}}));
    EXPECT_FALSE(run(60, {{db, refused}}));
    EXPECT_TRUE(run(30, {{db, refused}})) << outage;
    EXPECT_TRUE(run(3600, {{db, refused}}));
    EXPECT_FALSE(run(40, {{db, good}}));
    EXPECT_TRUE(detector.has_recovered());
  }
}

TEST_F(CallDetection, SilenceProvesNothing) {
  run(120, {{db, good}});
  run(90, {{db, refused}});
  EXPECT_TRUE(run(590, {}));
  EXPECT_FALSE(run(20, {}));
  EXPECT_FALSE(detector.has_recovered());
  EXPECT_TRUE(run(90, {{db, refused}}));
}

TEST_F(CallDetection, RestartsDoNotAddUp) {
  run(120, {{db, good}});
  for (int i = 0; i < 5; ++i) {
    EXPECT_FALSE(run(40, {{db, refused}}));
    EXPECT_FALSE(run(120, {{db, good}}, 60));
  }
}

TEST_F(CallDetection, TheTimeStartsAfterAnExcuse) {
  run(120, {{db, good}});
  excused = true;
  EXPECT_FALSE(run(600, {{db, refused}}));
  excused = false;
  EXPECT_FALSE(run(50, {{db, refused}}));
  EXPECT_TRUE(run(20, {{db, refused}}));
}

TEST_F(CallDetection, IgnoresWhatHasNeverWorked) {
  EXPECT_FALSE(run(900, {{db, refused}, {dns, good}}));
  EXPECT_FALSE(run(900, {{db, good}, {outside, refused}, {dns, errors}}));
  EXPECT_FALSE(run(900, {{outside, refused}, {dns, errors}}));
}

TEST_F(CallDetection, LookUpsCountIfABackendFallsSilent) {
  run(300, {{db, good}});
  EXPECT_TRUE(run(120, {{dns, errors}}));
  EXPECT_FALSE(run(60, {{db, good}}));
  EXPECT_TRUE(detector.has_recovered());
}

TEST_F(CallDetection, IgnoresLongPollsIdlePoolsAndExpectedErrors) {
  for (const calls::Tally& idle :
       {calls::Tally{.abandoned = 2, .overdue = 2}, calls::Tally{.answers = 1, .dropped = 1},
        calls::Tally{.answers = 4, .rejected = 4}, calls::Tally{.answers = 1, .errors = 1}}) {
    detector = CallDetector();
    run(600, {{db, {.answers = 50, .errors = 1}}});
    EXPECT_FALSE(run(3600, {{db, idle}}));
  }
}

TEST_F(CallDetection, IgnoresTheAddressesOfACrawler) {
  for (uint16_t port = 1; port < 100; ++port)
    run(2, {{{calls::PeerType::kAddress, "192.0.2.1", port}, port % 2 == 0 ? good : errors},
            {db, good}});
  run(300, {{outside, good}, {db, good}});
  EXPECT_FALSE(run(300, {{outside, refused}, {db, good}}));
  EXPECT_TRUE(run(90, {{db, refused}}));
}

}  // namespace
}  // namespace kubus::controllers::problems
