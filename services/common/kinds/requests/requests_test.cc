#include <gmock/gmock.h>

#include "services/common/kinds/requests/rise.h"
#include "services/common/kinds/requests/testing/harmless_day.h"

namespace kubus::requests {
namespace {

class Requests : public ::testing::Test {
 protected:
  struct Load {
    int rate = 10;
    double share = 0;  // of the requests that get the status and the latency
    int status = 500;
    uint64_t ms = 20;
  };

  // Returns after how many seconds the alarm opened or ended; -1: it didn't.
  int64_t run(int64_t seconds, Load load) {
    int64_t changed = -1;
    for (int64_t passed = kIntervalSeconds; passed <= seconds; passed += kIntervalSeconds) {
      Tally tally, other;
      for (int i = 0; i < load.rate * kIntervalSeconds; ++i)
        std::bernoulli_distribution(load.share)(random_) ? tally.count(load.status, load.ms)
                                                         : tally.count(200, 20);
      tally.missing_pages = tally.client_errors();
      other.statuses[1] = other.latencies[4] = others_;
      figures_.push_back({{}, "", now_, kIntervalSeconds, {{{"/cart"}, tally}, {{"/"}, other}}});
      bool open = detector_.alarm().has_value();
      detector_.add(now_ += kIntervalSeconds, {{"/cart", tally}, {"/", other}}, after_change_);
      if (changed < 0 && open != detector_.alarm().has_value()) changed = passed;
    }
    return changed;
  }
  static auto within(int64_t seconds) {
    return ::testing::AllOf(::testing::Gt(0), ::testing::Le(seconds));
  }

  std::mt19937 random_{1};
  Detector detector_;
  std::vector<Figures> figures_;
  int64_t now_ = 1'000'000;
  uint64_t others_ = 0;
  bool after_change_ = true;
};

TEST_F(Requests, FailuresRaiseAnAlarmAtAnyRateUntilTheyEnd) {
  for (auto [rate, seconds] : {std::pair(2, 30), {10, 12}, {2000, 10}}) {
    detector_ = {};
    EXPECT_EQ(run(120, {rate}), -1);
    EXPECT_THAT(run(60, {rate, 0.5}), within(seconds)) << rate;
    EXPECT_EQ(run(rate < 100 ? 7200 : 60, {rate, 0.5}), -1) << "an outage never becomes usual";
    EXPECT_THAT(run(60, {rate}), within(20)) << rate;
  }
}

TEST_F(Requests, FourRequestsThatHangRaiseAnAlarm) {
  for (auto [status, seconds] : {std::pair(504, 60), {499, 10}, {200, 60}}) {
    detector_ = {};
    run(120, {2});
    const int64_t start = now_;
    Tally hanging;
    hanging.count(status, 1000 * static_cast<uint64_t>(seconds));
    if (status == 504) hanging.count(302, 1);
    for (int i = 0; i < 4; ++i) {
      EXPECT_FALSE(detector_.alarm());
      detector_.add(now_ = start + seconds + 12 * i, {{"/cart", hanging}}, false);
    }
    EXPECT_EQ(detector_.alarm().has_value(), status != 200) << "a long poll is answered";
    EXPECT_LE(detector_.alarm().value_or(Alarm()).since, start);
  }
}

TEST_F(Requests, HarmlessDaysRaiseNoAlarm) {
  for (uint64_t seed = 0; seed < 10; ++seed)
    EXPECT_EQ(testing::HarmlessDay(seed).count_alarms(), 0) << seed;
}

TEST_F(Requests, ARiseAboveASteadyShareCounts) {
  EXPECT_EQ(run(600, {10, 0.2}), -1);
  EXPECT_FALSE(find_rise(figures_, {}));
  EXPECT_THAT(run(60, {10, 0.7}), within(20));
  EXPECT_THAT(run(120, {10, 0.2}), within(40));
  EXPECT_FALSE(find_rise(figures_, {}));
}

TEST_F(Requests, ABusyRuleDoesNotHideASmallOne) {
  others_ = 5000;
  run(120, {2});
  EXPECT_THAT(run(30, {2, 1}), within(12));
  EXPECT_EQ(find_rise(figures_, {}).value().rule, "/cart");
}

TEST_F(Requests, AnAlarmOutlastsSilenceAndItsDetector) {
  run(120, {});
  run(30, {10, 0.3});
  EXPECT_EQ(run(3600, {0}), -1);
  Alarm alarm = std::exchange(detector_, {}).alarm().value();
  detector_.resume(alarm, now_);
  EXPECT_EQ(run(300, {10, 0.3}), -1);
  EXPECT_THAT(run(60, {}), within(20));
}

TEST_F(Requests, ANewRouteHasFiveMinutesForItsFirstAnswer) {
  EXPECT_EQ(run(400, {10, 1, 503}), 300);
  EXPECT_EQ(find_rise(figures_, {}).value().earliest, 0);
}

TEST_F(Requests, SlownessMustLastAMinute) {
  run(120, {});
  EXPECT_EQ(run(300, {10, 1, 200, 200}), -1) << "nobody notices 200 ms";
  EXPECT_EQ(run(100, {10, 1, 200, 3000}), 60);
  EXPECT_EQ(detector_.alarm().value().signal, Signal::kLatency);
  EXPECT_EQ(find_rise(figures_, {}).value().signal, Signal::kLatency);
}

TEST_F(Requests, MissingPagesCountOnlyAfterAChange) {
  for (bool after_change : {false, true}) {
    detector_ = {};
    after_change_ = after_change;
    run(120, {});
    EXPECT_EQ(run(60, {10, 1, 404}), after_change ? 10 : -1);
  }
}

TEST_F(Requests, LimitsReplaceThePast) {
  detector_.set_limits(*parse_limits("errors=10%, latency=500ms"));
  run(120, {100});
  EXPECT_EQ(run(600, {100, 0.07}), -1);
  EXPECT_THAT(run(60, {100, 0.14}), within(30));
  detector_.set_limits(*parse_limits("off"));
  EXPECT_FALSE(detector_.alarm());
  EXPECT_EQ(run(60, {100, 1}), -1);
  for (const char* wrong : {"on", "errors=5", "errors=nan%", "errors=100%", "latency=300ms"})
    EXPECT_FALSE(parse_limits(wrong)) << wrong;
}

TEST_F(Requests, ARiseStartsWithItsFirstStageAndNotWithAnEarlierIncident) {
  run(60, {});
  run(200, {10, 1});
  run(40, {});
  int64_t start = now_;
  run(20, {10, 0.33});
  run(20, {10, 1});
  Rise rise = find_rise(figures_, {}).value();
  EXPECT_EQ(rise.start, start);
  EXPECT_EQ(rise.earliest, start - kIntervalSeconds);
  EXPECT_EQ(rise.before.errors(), 0U);
}

TEST(Figures, ReadingEndsAtADamagedRecord) {
  Figures one{{"shop", "ingresses", "web"}, "n1", 100, 2, {}};
  one.rows[{"a.b/", "web", "web-0"}].count(502, 70'000);
  std::vector<Figures> read;
  each_record(record_of(one) + record_of(one).substr(0, 50),
              [&](Figures f) { read.push_back(std::move(f)); });
  EXPECT_THAT(read, ::testing::ElementsAre(one));
}

TEST(Rises, AFewErrorsDoNotJoinAnOutageToOneThatIsOver) {
  std::vector<Figures> all;
  auto serve = [&](int steps, uint64_t good, uint64_t bad) {
    for (int i = 0; i < steps; ++i) {
      all.push_back({{"a", "ingresses", "b"}, "n", 1000 + 2 * std::ssize(all), 2, {}});
      all.back().rows[{"/", "s", "p"}].statuses = {0, good, 0, 0, bad};
    }
  };
  serve(30, 4, 0);
  serve(55, 0, 4);
  serve(100, 4, 0);
  serve(1, 0, 2);
  serve(3, 4, 0);
  serve(1, 0, 3);
  serve(2, 4, 0);
  int64_t good_until = all[184].start;
  serve(10, 0, 4);
  EXPECT_GT(find_rise(all, {}).value().start, good_until);
}

TEST(Rises, AnswersAreNotSlowBesideTheQuickErrorsOfAnOutage) {
  std::vector<Figures> all;
  for (int step = 0; step < 60; ++step) {
    all.push_back({{"a", "ingresses", "b"}, "n", 1000 + 2 * step, 2, {}});
    Tally& tally = all.back().rows[{"/", "s", "p"}];
    for (int i = 0; i < 4; ++i) step < 30 ? tally.count(503, 1) : tally.count(200, 800);
  }
  EXPECT_FALSE(find_rise(all, {}));
}

TEST_F(Requests, TwoOutagesThatAreOverAreNoRise) {
  run(60, {3, 0});
  run(26, {3, 1});
  run(60, {3, 0});
  int64_t second = now_;
  run(20, {3, 1});
  for (int step = 0; step < 10; ++step) {
    run(2, {3, step < 3 ? 0.5 : 0});
    EXPECT_GE(find_rise(figures_, {}).value_or(Rise{.start = second}).start, second) << step;
  }
}

TEST(Rises, ADoubledMeanCountsAlsoInTheNextBucket) {
  auto rises_to = [](uint64_t ms) {
    std::vector<Figures> all;
    for (int step = 0; step < 60; ++step) {
      all.push_back({{"a", "ingresses", "b"}, "n", 1000 + 2 * step, 2, {}});
      for (int i = 0; i < 4; ++i) all.back().rows[{"/", "s", "p"}].count(200, step < 50 ? 600 : ms);
    }
    return find_rise(all, {}).has_value();
  };
  EXPECT_TRUE(rises_to(1600));
  EXPECT_FALSE(rises_to(1100));
}

TEST_F(Requests, ARiseThatIsOverEndsAtItsLastBadStep) {
  run(60, {});
  int64_t start = now_;
  run(20, {10, 1});
  int64_t end = now_;
  run(20, {});
  Rise rise = rise_at(figures_, Signal::kErrors, start, {});
  EXPECT_EQ(rise.end, end);
  EXPECT_EQ(rise.after.successes(), 0U);
}

TEST(Figures, APodCountsOnlyForItsOwnWorkload) {
  Place place{"", "api", "web-api-5d8c6d7b9f-x2x7l"};
  EXPECT_TRUE(counts_for(place, "deployment-web-api"));
  EXPECT_TRUE(counts_for(place, "service-api"));
  EXPECT_FALSE(counts_for(place, "deployment-web"));
  EXPECT_FALSE(counts_for(place, "statefulset-web-api"));
  for (const char* of_another : {"web-admin-0", "web-agent-x2x7l", "web-db-x2x7l"})
    EXPECT_FALSE(counts_for({"", "api", of_another}, "deployment-web")) << of_another;
}

}  // namespace
}  // namespace kubus::requests
