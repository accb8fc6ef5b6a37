#include "agents/kubelet/node/thresholds.h"

#include <gtest/gtest.h>

namespace kubus::kubelet {
namespace {

using std::chrono::seconds;

bus::Instant time(int64_t s) {
  return {s * 1'000'000'000};
}

Readings readings(int64_t memory, int64_t disk_percent) {
  Readings out;
  out.of(Signal::kMemory) = {memory << 20, int64_t{8} << 30};
  out.of(Signal::kNodeDisk) = {disk_percent, 100};
  return out;
}

TEST(Thresholds, AreParsed) {
  auto all = parse_thresholds({kEvictionHard});
  ASSERT_TRUE(all);
  ASSERT_EQ(all->size(), kSignals);
  EXPECT_EQ((*all)[0].of(int64_t{8} << 30), 100 << 20);
  EXPECT_EQ((*all)[1].of(1000), 100);
  EXPECT_EQ((*all)[1].str(), "nodefs.available<10%");
  EXPECT_EQ(parse_thresholds({""})->size(), 0u);
  EXPECT_EQ((*parse_thresholds({"nodefs.available<1Gi"}))[0].of(5), 1 << 30);
}

TEST(Thresholds, ErrorsNameThePart) {
  struct Case {
    const char *text, *expected;
  };
  for (const Case& c :
       {Case{"memory.available", "--eviction-hard: \"memory.available\": must be SIGNAL<VALUE"},
        Case{"memory.free<1Gi", "unknown signal"},
        Case{"memory.available<lots", "quantity such as 100Mi"},
        Case{"memory.available<-1", "quantity such as 100Mi"},
        Case{"memory.available<101%", "percentage"},
        Case{"pid.available<1%,pid.available<2%", "given twice"},
        Case{"pid.available<1%,,", "SIGNAL<VALUE"}}) {
    auto parsed = parse_thresholds({c.text});
    ASSERT_FALSE(parsed) << c.text;
    EXPECT_NE(parsed.error().message.find(c.expected), std::string::npos) << parsed.error().message;
  }
}

TEST(PressureConditions, HoldForSomeTime) {
  PressureConditions conditions(*parse_thresholds({kEvictionHard}), seconds(300));
  EXPECT_TRUE(conditions.update(readings(500, 50), time(0)).empty());
  EXPECT_FALSE(conditions.pressure().any());
  auto crossed = conditions.update(readings(99, 9), time(10));
  ASSERT_EQ(crossed.size(), 2u);
  EXPECT_EQ(crossed[0].signal, Signal::kMemory);
  EXPECT_EQ(conditions.pressure().memory, "memory.available<100Mi");
  EXPECT_EQ(conditions.pressure().disk, "nodefs.available<10%");
  EXPECT_TRUE(conditions.update(readings(500, 50), time(20)).empty());
  EXPECT_TRUE(conditions.pressure().any());
  conditions.update(readings(99, 50), time(200));
  conditions.update(readings(500, 50), time(310));
  EXPECT_EQ(conditions.pressure().disk, "");
  EXPECT_NE(conditions.pressure().memory, "");
  conditions.update(readings(500, 50), time(500));
  EXPECT_FALSE(conditions.pressure().any());
}

TEST(PressureConditions, HoldOnlyForTheConfinedNamespacesThatWereEvicted) {
  PressureConditions conditions(*parse_thresholds({kEvictionHard}), seconds(300));
  conditions.update(readings(500, 9), time(0));
  conditions.note_eviction(Signal::kImageDisk, "blog");
  conditions.update(readings(500, 9), time(10));
  EXPECT_TRUE(conditions.pressure().any()) << "the shortage goes on";
  conditions.update(readings(500, 50), time(20));
  EXPECT_FALSE(conditions.pressure().any());
  EXPECT_EQ(conditions.pressure_only_for("blog").disk, "nodefs.available<10%");
  EXPECT_FALSE(conditions.pressure_only_for("shop").any());
  conditions.update(readings(500, 50), time(400));
  EXPECT_FALSE(conditions.pressure_only_for("blog").any());

  conditions.update(readings(500, 9), time(410));
  for (const char* ns : {"blog", ""}) conditions.note_eviction(Signal::kNodeDisk, ns);
  conditions.update(readings(500, 50), time(420));
  EXPECT_TRUE(conditions.pressure().any());
}

TEST(Thresholds, ErrorsNameTheOption) {
  auto message = [](const ThresholdTexts& texts) {
    return parse_thresholds(texts).error().message;
  };
  EXPECT_EQ(message({.soft = "memory.available<1Gi"}),
            "--eviction-soft: \"memory.available<1Gi\": needs a value in "
            "--eviction-soft-grace-period");
  EXPECT_EQ(message({.soft_grace_period = "memory.available=-1m"}),
            "--eviction-soft-grace-period: \"memory.available=-1m\": the value must be a duration "
            "such as 1m30s");
  EXPECT_EQ(message({.minimum_reclaim = "nodefs.available<1Gi"}),
            "--eviction-minimum-reclaim: \"nodefs.available<1Gi\": must be SIGNAL=VALUE");
}

TEST(PressureConditions, SoftThresholdsEvictAfterTheirGracePeriod) {
  PressureConditions conditions(
      *parse_thresholds({.hard = "memory.available<100Mi",
                         .soft = "memory.available<1Gi",
                         .soft_grace_period = "memory.available=1m30s,pid.available=1m"}),
      seconds(300));
  EXPECT_TRUE(conditions.update(readings(500, 50), time(0)).empty());
  EXPECT_EQ(conditions.pressure().memory, "memory.available<1Gi") << "which is shown at once";
  EXPECT_TRUE(conditions.update(readings(500, 50), time(80)).empty());
  EXPECT_TRUE(conditions.update(readings(2000, 50), time(85)).empty());
  EXPECT_TRUE(conditions.update(readings(500, 50), time(100)).empty()) << "it counts anew";
  EXPECT_EQ(conditions.update(readings(500, 50), time(190)).size(), 1u);
  auto both = conditions.update(readings(50, 50), time(200));
  ASSERT_EQ(both.size(), 2u);
  EXPECT_FALSE(both[0].grace) << "the hard threshold comes first";
}

TEST(PressureConditions, EvictionsEndWhenEnoughIsReclaimed) {
  PressureConditions conditions(
      *parse_thresholds({.hard = "memory.available<100Mi,nodefs.available<10%",
                         .minimum_reclaim = "memory.available=200Mi,nodefs.available=5%"}),
      seconds(300));
  EXPECT_TRUE(conditions.update(readings(250, 12), time(0)).empty());
  EXPECT_EQ(conditions.update(readings(90, 9), time(10)).size(), 2u);
  EXPECT_EQ(conditions.update(readings(250, 14), time(20)).size(), 2u);
  EXPECT_EQ(conditions.update(readings(250, 15), time(30)).size(), 1u);
  EXPECT_TRUE(conditions.update(readings(300, 12), time(40)).empty());
}

TEST(PressureConditions, UnreadableValuesCauseNoPressure) {
  PressureConditions conditions(*parse_thresholds({kEvictionHard}), seconds(300));
  EXPECT_TRUE(conditions.update({}, time(0)).empty());
}

TEST(PressureConditions, ADiskNearItsThresholdIsAWarningThatDoesNotFlicker) {
  PressureConditions conditions(*parse_thresholds({"nodefs.available<5%"}), seconds(300), true);
  auto warning_at = [&](int64_t percent, int64_t second) {
    EXPECT_TRUE(conditions.update(readings(500, percent), time(second)).empty());
    EXPECT_FALSE(conditions.pressure().any());
    return conditions.pressure().disk_soon;
  };
  EXPECT_EQ(warning_at(10, 0), "");
  EXPECT_EQ(warning_at(9, 10), "nodefs.available<5%");
  EXPECT_EQ(warning_at(11, 20), "nodefs.available<5%");
  EXPECT_EQ(warning_at(11, 310), "");
  EXPECT_EQ(warning_at(9, 320), "nodefs.available<5%");
  EXPECT_EQ(warning_at(60, 330), "") << "the disk is far from full";
}

TEST(PressureConditions, LastLongerEachTimeThatTheShortageReturns) {
  PressureConditions conditions(*parse_thresholds({kEvictionHard}), seconds(300), false,
                                seconds(20));
  int64_t now = 0;
  auto seconds_held = [&] {
    for (int check = 0; check < 5; ++check) conditions.update(readings(50, 50), time(now += 10));
    int64_t last_crossed = now;
    while (conditions.pressure().any()) {
      conditions.update(readings(500, 50), time(now += 10));
      EXPECT_TRUE(conditions.pressure().short_now.empty());
    }
    return now - last_crossed;
  };
  for (int64_t expected : {20, 40, 80, 160, 300, 300}) EXPECT_EQ(seconds_held(), expected);
  now += 600;
  EXPECT_EQ(seconds_held(), 20);
}

}  // namespace
}  // namespace kubus::kubelet
