// getHours() and the other parts of timestamps and durations.
#include <cctz/civil_time.h>
#include <cctz/time_zone.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "schemas/lib/base/zoneinfo.h"
#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"
#include "schemas/lib/cel/times.h"

namespace kubus::cel {
namespace {

// Returns the seconds east of UTC in a zone such as "Europe/Paris" or "-08:00".
std::optional<int64_t> zone_offset(std::string_view zone, int64_t time, Meter& meter) {
  if (zone.empty() || zone == "UTC") return 0;
  if (auto parts = split_text(zone, ':', 2); parts.size() == 2) {
    bool west = zone.starts_with('-');
    auto hours = parse_integer<uint8_t>(parts[0].substr(west || zone.starts_with('+')));
    auto minutes = parse_integer<uint8_t>(parts[1]);
    if (!hours || !minutes) return std::nullopt;
    return (west ? -60 : 60) * (*hours * 60 + *minutes);
  }
  // cctz keeps every name that it was given, so it gets only those of files, in one spelling.
  auto allowed = [](char c) { return is_word_character(c) || c == '/' || c == '+' || c == '-'; };
  if (zone.size() > 64 || !std::ranges::all_of(zone, allowed) || !meter.work(1000))
    return std::nullopt;
  auto path =
      std::filesystem::path(fmt::format("{}/{}", zoneinfo_folder(), zone)).lexically_normal();
  std::error_code ignored;
  cctz::time_zone loaded;
  if (!std::filesystem::is_regular_file(path, ignored) || !cctz::load_time_zone(path, &loaded))
    return std::nullopt;
  return loaded.lookup(cctz::time_point<cctz::seconds>(cctz::seconds(time))).offset;
}

Value part_of_timestamp(const Call& c) {
  auto offset = zone_offset(c.size() > 1 ? c[1].text() : "", c[0].as_int(), c.meter);
  if (!offset) return Value::error(fmt::format("unknown time zone {}", c[1].text()));
  cctz::civil_second time = cctz::civil_second() + (c[0].as_int() + *offset);
  cctz::civil_day day(time);
  const std::string& name = c.node.name;
  if (name == "getFullYear") return Value::of_int(time.year());
  if (name == "getMonth") return Value::of_int(time.month() - 1);
  if (name == "getDate") return Value::of_int(time.day());
  if (name == "getDayOfMonth") return Value::of_int(time.day() - 1);
  if (name == "getDayOfYear") return Value::of_int(cctz::get_yearday(day) - 1);
  if (name == "getDayOfWeek")
    return Value::of_int((static_cast<int>(cctz::get_weekday(day)) + 1) % 7);
  if (name == "getHours") return Value::of_int(time.hour());
  if (name == "getMinutes") return Value::of_int(time.minute());
  if (name == "getSeconds") return Value::of_int(time.second());
  return Value::of_int(c[0].nanoseconds() / 1'000'000);
}

template <int64_t kSeconds>
Value whole_units(const Call& c) {
  return Value::of_int(c[0].as_int() / (kSeconds * kNanosPerSecond));
}

}  // namespace

void add_calendar(Functions& f) {
  constexpr std::string_view kParts =
      "FullYear Month Date DayOfMonth DayOfYear DayOfWeek Hours Minutes Seconds Milliseconds";
  f.add_for(kParts, "timestamp.get$() int", part_of_timestamp);
  f.add_for(kParts, "timestamp.get$(string) int", part_of_timestamp);
  f.add("duration.getHours() int", whole_units<3600>);
  f.add("duration.getMinutes() int", whole_units<60>);
  f.add("duration.getSeconds() int", whole_units<1>);
  f.add("duration.getMilliseconds() int", [](const Call& c) {
    int64_t total = c[0].as_int() / 1'000'000;
    return Value::of_int(c.kubernetes ? total : total % 1000);
  });
}

}  // namespace kubus::cel
