// Schedules of CronJobs: "30 6-16/4 * * mon-fri", "@daily", "@every 90m". Pure; times are unix
// seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "schemas/lib/base/result.h"
#include "services/common/kinds/cron/time_zone.h"

namespace kubus::cron {

// The annotation of a CronJob with the time at which its schedule or zone was last changed. The
// store sets it; no Job starts for an earlier time. Tools like OpenTofu report each annotation
// outside kubernetes.io as a drift.
inline constexpr std::string_view kChangedAt = "kubus.kubernetes.io/schedule-changed";
// Its name in 0.4.0. It has precedence, because the store removes it when it sets kChangedAt.
inline constexpr std::string_view kFormerChangedAt = "kubus.io/schedule-changed";

class Schedule {
 public:
  // Returns kBadRequest that names the wrong part. Zones belong into their own field, so "TZ=" is
  // refused.
  static Result<Schedule> parse(std::string_view text);

  // The first start after `after`; nullopt: none within five years.
  //
  // Changes of the zone's clocks are handled as by Debian's cron. A schedule whose minute or hour
  // begins with "*" starts whenever the clocks show a matching minute. Other schedules start once
  // for each time: at the change if the time is skipped, and not again if it is repeated.
  std::optional<int64_t> next(int64_t after, const TimeZone& zone) const;

  // The starts after `after` and up to `now`.
  struct Missed {
    std::optional<int64_t> latest;
    int count = 0;  // up to `kCounted` + 1
  };
  static constexpr int kCounted = 100;
  Missed missed(int64_t after, int64_t now, const TimeZone& zone) const;

 private:
  bool matches_day(int64_t local_day) const;
  std::optional<int64_t> next_match(int64_t after, const TimeZone& zone) const;

  int64_t every_ = 0;  // seconds; 0: the fields below apply
  uint64_t minutes_ = 0;
  uint32_t hours_ = 0, days_ = 0, months_ = 0, weekdays_ = 0;  // a bit for each value
  bool any_day_ = false, any_weekday_ = false;
  bool fixed_time_ = false;  // neither minute nor hour begins with "*"
};

}  // namespace kubus::cron
