#include "services/common/kinds/cron/time_zone.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>

namespace kubus::cron {
namespace {

constexpr int64_t kHour = 3600;
constexpr int64_t kMarch29 = 1774746000;  // 2026-03-29T01:00:00Z, when Europe's summer time begins

TEST(TimeZone, FollowsTheDatabase) {
  auto berlin = TimeZone::load("Europe/Berlin");
  ASSERT_TRUE(berlin) << berlin.error().message;
  EXPECT_EQ(berlin->offset_at(kMarch29 - 1), kHour);
  EXPECT_EQ(berlin->offset_at(kMarch29), 2 * kHour);
  EXPECT_EQ(berlin->offset_at(-3'000'000'000), 3208) << "local mean time before 1893";
  EXPECT_EQ(berlin->offset_at(4'102'444'800), kHour) << "2100-01-01, by the rule";
  EXPECT_EQ(berlin->offset_at(4'118'083'200), 2 * kHour) << "2100-07-01";
  EXPECT_EQ(TimeZone::load("Asia/Kolkata")->offset_at(0), 5 * kHour + 1800);
  EXPECT_EQ(TimeZone::load("UTC")->offset_at(kMarch29), 0);
  EXPECT_EQ(TimeZone().offset_at(kMarch29), 0);
}

TEST(TimeZone, KnowsFormerNamesWithoutTheirFiles) {
  std::string database = testing::TempDir() + "zones-" + std::to_string(::getpid());
  std::filesystem::create_directories(database);
  for (const char* name : {"tzdata.zi", "America", "Asia", "Europe"})
    std::filesystem::create_symlink(std::string("/usr/share/zoneinfo/") + name,
                                    database + "/" + name);
  auto eastern = TimeZone::load("US/Eastern", database);
  EXPECT_EQ(TimeZone::load("Eastern", database).error().code, Code::kNotFound);
  std::filesystem::remove_all(database);
  ASSERT_TRUE(eastern) << eastern.error().message;
  EXPECT_EQ(eastern->offset_at(kMarch29), -4 * kHour);
}

TEST(TimeZone, RefusesWhatIsMalformed) {
  EXPECT_EQ(TimeZone::load("Europe/Atlantis").error().code, Code::kNotFound);
  EXPECT_EQ(TimeZone::load("Europe").error().code, Code::kNotFound);
  for (const char* name : {"", "../../etc/passwd", "/etc/localtime", "a b"})
    EXPECT_EQ(TimeZone::load(name).error().code, Code::kBadRequest) << name;
  EXPECT_EQ(TimeZone::load("leapseconds").error().code, Code::kBadRequest);
}

}  // namespace
}  // namespace kubus::cron
