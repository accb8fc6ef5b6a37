// Offsets of a time zone, read from the system's tz database. Pure once loaded; times are unix
// seconds.
#pragma once

#include <cctz/time_zone.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"
#include "schemas/lib/base/zoneinfo.h"

namespace kubus::cron {

class TimeZone {
 public:
  TimeZone() = default;  // UTC

  // "Europe/Berlin", or a former name such as "US/Eastern". Returns kNotFound if the database has
  // no such zone, kBadRequest if the name or the zone's file is malformed.
  static Result<TimeZone> load(std::string_view name,
                               const std::string& database = zoneinfo_folder());

  // Seconds east of UTC at that time.
  int32_t offset_at(int64_t time) const;

 private:
  cctz::time_zone zone_;
};

}  // namespace kubus::cron
