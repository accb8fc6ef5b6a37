#include "services/common/kinds/cron/schedule.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdio>
#include <string>

namespace kubus::cron {
namespace {

// "2026-03-29 01:00", in UTC.
int64_t at(const std::string& text) {
  int year = 0, hour = 0, minute = 0;
  unsigned month = 0, day = 0;
  std::sscanf(text.c_str(), "%d-%u-%u %d:%d", &year, &month, &day, &hour, &minute);
  namespace c = std::chrono;
  c::sys_days date = c::year(year) / c::month(month) / c::day(day);
  return date.time_since_epoch().count() * 86400 + hour * 3600 + minute * 60;
}
std::string shown(std::optional<int64_t> time) {
  if (!time) return "never";
  namespace c = std::chrono;
  auto day = c::floor<c::days>(c::sys_seconds(c::seconds(*time)));
  c::year_month_day date(day);
  int64_t second = *time - day.time_since_epoch().count() * 86400;
  char out[64];
  std::snprintf(out, sizeof out, "%d-%02u-%02u %02d:%02d", int(date.year()), unsigned(date.month()),
                unsigned(date.day()), int(second / 3600), int(second % 3600 / 60));
  return out;
}
Schedule schedule(const std::string& text) {
  auto parsed = Schedule::parse(text);
  EXPECT_TRUE(parsed) << text;
  return parsed ? *parsed : Schedule();
}

struct Case {
  const char *schedule, *after, *next;
  const char* zone = "UTC";
};

// 2026-01-01 is a Thursday.
TEST(Schedule, Next) {
  const Case cases[] = {
      {"* * * * *", "2026-01-01 00:00", "2026-01-01 00:01"},
      {"*/15 * * * *", "2026-01-01 00:46", "2026-01-01 01:00"},
      {"5/20 * * * *", "2026-01-01 00:30", "2026-01-01 00:45"},
      {"0-30/15 * * * *", "2026-01-01 00:31", "2026-01-01 01:00"},
      {"20,40 * * * *", "2026-01-01 00:20", "2026-01-01 00:40"},
      {"30 6-16/4 * * 1-5", "2026-01-02 14:30", "2026-01-05 06:30"},
      {"30 6-16/4 * * mon-FRI", "2026-01-01 06:30", "2026-01-01 10:30"},
      {"0 0 29 feb *", "2026-01-01 00:00", "2028-02-29 00:00"},
      {"0 0 31 * *", "2026-01-31 00:00", "2026-03-31 00:00"},
      {"59 23 31 12 *", "2026-12-31 23:59", "2027-12-31 23:59"},
      {"0 0 31 2 *", "2026-01-01 00:00", "never"},
      // Both days are restricted: one is enough. A star restricts nothing, a step does.
      {"0 0 13 * fri", "2026-01-01 00:00", "2026-01-02 00:00"},
      {"0 0 13 * fri", "2026-01-09 00:00", "2026-01-13 00:00"},
      {"0 0 13 * *", "2026-01-01 00:00", "2026-01-13 00:00"},
      {"0 0 ? * sun", "2026-01-01 00:00", "2026-01-04 00:00"},
      {"0 0 */10 * sun", "2026-01-01 00:00", "2026-01-04 00:00"},
      {"@hourly", "2026-01-01 00:00", "2026-01-01 01:00"},
      {"@daily", "2026-01-01 00:00", "2026-01-02 00:00"},
      {"@midnight", "2026-01-01 00:01", "2026-01-02 00:00"},
      {"@weekly", "2026-01-01 00:00", "2026-01-04 00:00"},
      {"@monthly", "2026-01-01 00:00", "2026-02-01 00:00"},
      {"@yearly", "2026-01-01 00:00", "2027-01-01 00:00"},
      {"@annually", "2026-01-01 00:00", "2027-01-01 00:00"},
      {"@every 90m", "2026-01-01 00:10", "2026-01-01 01:40"},
      {" 0  12 * * * ", "2026-01-01 00:00", "2026-01-01 12:00"},
      // Times of a zone. The results are in UTC.
      {"0 9 * * *", "2026-01-01 00:00", "2026-01-01 00:00", "Asia/Tokyo"},
      {"0 9 * * *", "2026-01-01 00:01", "2026-01-02 00:00", "Asia/Tokyo"},
      {"30 18 * * *", "2026-07-01 00:00", "2026-07-01 13:00", "Asia/Kolkata"},
      {"0 0 1 * *", "2026-06-30 12:00", "2026-06-30 22:00", "Europe/Berlin"},
  };
  for (const Case& c : cases) {
    auto zone = TimeZone::load(c.zone);
    ASSERT_TRUE(zone);
    int64_t after = at(c.after) - (std::string(c.after) == c.next ? 1 : 0);
    EXPECT_EQ(shown(schedule(c.schedule).next(after, *zone)), c.next)
        << c.schedule << " after " << c.after;
  }
}

// New York: 2026-03-08 02:00 EST (07:00 UTC) becomes 03:00, 2026-11-01 02:00 EDT (06:00) 01:00.
// São Paulo had no midnight on 2018-11-04, Havana repeats the hour after it on 2026-11-01.
TEST(Schedule, NextAroundSummerTime) {
  const Case cases[] = {
      {"30 2 * * *", "2026-03-07 12:00", "2026-03-08 07:00", "America/New_York"},
      {"0,30 2,3 * * *", "2026-03-08 07:00", "2026-03-08 07:30", "America/New_York"},
      {"30 2 * * *", "2026-03-08 07:00", "2026-03-09 06:30", "America/New_York"},
      {"30 * * * *", "2026-03-08 06:30", "2026-03-08 07:30", "America/New_York"},
      {"30 * * * *", "2026-11-01 05:30", "2026-11-01 06:30", "America/New_York"},
      {"30 1 * * *", "2026-11-01 06:10", "2026-11-02 06:30", "America/New_York"},
      {"30 2 * * *", "2026-03-28 12:00", "2026-03-29 01:00", "Europe/Berlin"},
      {"30 2 * * *", "2026-10-25 00:30", "2026-10-26 01:30", "Europe/Berlin"},
      {"15 2 * * *", "2026-10-03 12:00", "2026-10-03 15:30", "Australia/Lord_Howe"},
      {"0 3 * * *", "2026-03-07 12:00", "2026-03-08 07:00", "America/New_York"},
      {"0 * * * *", "2026-03-08 06:00", "2026-03-08 07:00", "America/New_York"},
      {"0 0 * * *", "2026-03-08 06:00", "2026-03-09 04:00", "America/New_York"},
      {"30 1 * * *", "2026-11-01 04:00", "2026-11-01 05:30", "America/New_York"},
      {"30 1 * * *", "2026-11-01 05:30", "2026-11-02 06:30", "America/New_York"},
      {"30 1 * * *", "2026-11-01 06:30", "2026-11-02 06:30", "America/New_York"},
      {"0 2 * * *", "2026-11-01 04:00", "2026-11-01 07:00", "America/New_York"},
      {"0 0 * * *", "2026-11-01 06:30", "2026-11-02 05:00", "America/New_York"},
      {"0 0 4 11 *", "2018-11-01 12:00", "2018-11-04 03:00", "America/Sao_Paulo"},
      {"30 1 4 11 *", "2018-11-01 12:00", "2018-11-04 03:30", "America/Sao_Paulo"},
      {"0 0 1 11 *", "2026-10-31 12:00", "2026-11-01 04:00", "America/Havana"},
      {"0 0 1 11 *", "2026-11-01 04:00", "2027-11-01 04:00", "America/Havana"},
      {"15 2 * * *", "2026-04-04 12:00", "2026-04-04 15:45", "Australia/Lord_Howe"},
  };
  for (const Case& c : cases) {
    auto zone = TimeZone::load(c.zone);
    ASSERT_TRUE(zone) << c.zone;
    EXPECT_EQ(shown(schedule(c.schedule).next(at(c.after), *zone)), c.next)
        << c.schedule << " after " << c.after << " in " << c.zone;
  }
}

TEST(Schedule, MissedStarts) {
  struct {
    const char *schedule, *after, *now, *latest;
    int count;
  } cases[] = {
      {"0 * * * *", "2026-01-01 00:00", "2026-01-01 00:59", "never", 0},
      {"0 * * * *", "2026-01-01 00:00", "2026-01-01 01:00", "2026-01-01 01:00", 1},
      {"0 * * * *", "2026-01-01 00:00", "2026-01-01 05:30", "2026-01-01 05:00", 5},
      {"30 6-16/4 * * 1-5", "2026-01-02 12:00", "2026-01-05 11:00", "2026-01-05 10:30", 3},
      {"0 * * * *", "2026-01-01 00:00", "2026-01-05 04:00", "2026-01-05 04:00", 100},
      {"0 * * * *", "2026-01-01 00:00", "2026-01-05 05:59", "2026-01-05 05:00", 101},
      {"* * * * *", "1970-01-01 00:00", "2026-01-05 05:59", "2026-01-05 05:59", 101},
      {"* * 1 1 *", "2020-01-01 00:00", "2026-12-31 00:00", "2026-01-01 23:59", 101},
      {"@every 7m", "2026-01-01 00:00", "2026-01-01 00:20", "2026-01-01 00:14", 2},
      {"@every 1m", "2020-01-01 00:00", "2026-01-01 00:20", "2026-01-01 00:20", 101},
      {"0 * * * *", "2026-01-02 00:00", "2026-01-01 00:00", "never", 0},
  };
  for (const auto& c : cases) {
    auto missed = schedule(c.schedule).missed(at(c.after), at(c.now), TimeZone());
    EXPECT_EQ(shown(missed.latest), c.latest) << c.schedule << " until " << c.now;
    EXPECT_EQ(missed.count, c.count) << c.schedule << " until " << c.now;
  }
}

TEST(Schedule, RefusesWhatIsMalformed) {
  for (const char* text : {"",
                           "* * * *",
                           "* * * * * *",
                           "60 * * * *",
                           "* 24 * * *",
                           "* * 0 * *",
                           "* * 32 * *",
                           "* * * 13 *",
                           "* * * * 7",
                           "5-1 * * * *",
                           "*/0 * * * *",
                           "*/x * * * *",
                           "a * * * *",
                           "-1 * * * *",
                           "+1 * * * *",
                           "* * * foo *",
                           ", * * * *",
                           "1- * * * *",
                           "@noon",
                           "@every",
                           "@every soon",
                           "TZ=UTC * * * * *",
                           "CRON_TZ=UTC * * * * *",
                           "*5 * * * *"}) {
    auto parsed = Schedule::parse(text);
    EXPECT_FALSE(parsed) << text;
    EXPECT_TRUE(parsed || parsed.error().code == Code::kBadRequest) << text;
  }
  EXPECT_EQ(Schedule::parse("* 24 * * *").error().message,
            "invalid schedule: hour \"24\" is not within 0 to 23");
}

}  // namespace
}  // namespace kubus::cron
