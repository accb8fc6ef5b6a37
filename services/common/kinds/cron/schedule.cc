#include "services/common/kinds/cron/schedule.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <vector>

#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::cron {
namespace {

constexpr int64_t kMinute = 60, kHour = 3600, kDay = 86400;
constexpr int64_t kHorizon = 5 * 366 * kDay;

struct Field {
  std::string_view what;
  int least, most;
  std::string_view names;  // three letters each, beginning with `least`
};
constexpr std::array<Field, 5> kFields = {{{"minute", 0, 59, ""},
                                           {"hour", 0, 23, ""},
                                           {"day of month", 1, 31, ""},
                                           {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                                           {"day of week", 0, 6, "sunmontuewedthufrisat"}}};

struct Nickname {
  std::string_view name, schedule;
};
constexpr std::array<Nickname, 7> kNicknames = {{{"@yearly", "0 0 1 1 *"},
                                                 {"@annually", "0 0 1 1 *"},
                                                 {"@monthly", "0 0 1 * *"},
                                                 {"@weekly", "0 0 * * 0"},
                                                 {"@daily", "0 0 * * *"},
                                                 {"@midnight", "0 0 * * *"},
                                                 {"@hourly", "0 * * * *"}}};

Error wrong(const std::string& why) {
  return {Code::kBadRequest, "invalid schedule: " + why};
}

std::vector<std::string_view> split(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    size_t end = std::min(text.find_first_of(separators), text.size());
    if (end > 0) out.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return out;
}

std::optional<int> number(std::string_view text) {
  return text.starts_with('-') ? std::nullopt : parse_integer<int>(text);
}

std::optional<int> value_of(const Field& field, std::string_view text) {
  std::string lower = to_lower(text);
  for (size_t i = 0; lower.size() == 3 && i < field.names.size(); i += 3) {
    if (field.names.substr(i, 3) == lower) return field.least + static_cast<int>(i / 3);
  }
  return number(text);
}

struct Values {
  uint64_t bits = 0;
  bool any = false;  // written as "*"
};

// "*", "5", "1-5", "*/10", "8-18/2", "8/2"
Result<Values> parse_range(const Field& field, std::string_view text) {
  auto bad = [&](std::string_view why) {
    return wrong(std::string(field.what) + " \"" + std::string(text) + "\" " + std::string(why));
  };
  size_t slash = text.find('/');
  std::string_view range = text.substr(0, slash);
  int step = 1;
  if (slash != std::string_view::npos) {
    auto given = number(text.substr(slash + 1));
    if (!given || *given == 0) return bad("needs a positive step");
    step = *given;
  }
  Values out;
  int from = field.least, to = field.most;
  if (range == "*" || range == "?") {
    out.any = step == 1;
  } else {
    size_t dash = range.find('-');
    auto first = value_of(field, range.substr(0, dash));
    if (!first) return bad("is no value or range");
    from = *first;
    if (dash != std::string_view::npos) {
      auto last = value_of(field, range.substr(dash + 1));
      if (!last) return bad("is no value or range");
      to = *last;
    } else if (slash == std::string_view::npos) {
      to = from;
    }
    if (from < field.least || to > field.most)
      return bad("is not within " + std::to_string(field.least) + " to " +
                 std::to_string(field.most));
    if (from > to) return bad("ends before it begins");
  }
  for (int64_t v = from; v <= to; v += step) out.bits |= uint64_t{1} << v;
  return out;
}

Result<Values> parse_field(const Field& field, std::string_view text) {
  Values out;
  for (std::string_view part : split(text, ",")) {
    auto range = parse_range(field, part);
    if (!range) return range;
    out.bits |= range->bits;
    out.any |= range->any;
  }
  if (out.bits == 0) return wrong(std::string(field.what) + " has no value");
  return out;
}

bool has(uint64_t bits, int64_t value) {
  return (bits >> value & 1) != 0;
}

int64_t day_of(int64_t local) {
  return (local >= 0 ? local : local - kDay + 1) / kDay;
}

// The first moment of the next day, also if its clocks don't show midnight.
int64_t next_day(int64_t time, const TimeZone& zone) {
  int64_t local = time + zone.offset_at(time);
  int64_t guess = time + kDay - (local - day_of(local) * kDay);
  int64_t there = guess + zone.offset_at(guess);
  int64_t midnight = guess - (there - day_of(there) * kDay);
  bool same_day = day_of(midnight + zone.offset_at(midnight)) == day_of(there);
  return same_day && midnight > time ? midnight : guess;
}

// The first moment at which the zone's clocks show `local` or a later time.
int64_t first_moment(int64_t local, const TimeZone& zone) {
  int32_t old_offset = zone.offset_at(local - kDay), new_offset = zone.offset_at(local + kDay);
  int64_t late = local - old_offset, early = local - new_offset;
  if (zone.offset_at(late) == old_offset) return late;
  if (zone.offset_at(early) == new_offset) return early;
  // The time is skipped: the clocks change between the two.
  while (late - early > 1) {
    int64_t middle = early + (late - early) / 2;
    (zone.offset_at(middle) == old_offset ? early : late) = middle;
  }
  return late;
}

}  // namespace

Result<Schedule> Schedule::parse(std::string_view text) {
  constexpr std::string_view kEvery = "@every ";
  if (text.starts_with("TZ=") || text.starts_with("CRON_TZ="))
    return wrong("TZ= is not supported; set the time zone in its own field");
  Schedule out;
  if (text.starts_with(kEvery)) {
    auto interval = parse_duration(text.substr(kEvery.size()));
    if (!interval) return wrong("\"" + std::string(text) + "\" has no valid duration");
    auto seconds = std::chrono::duration_cast<std::chrono::seconds>(*interval).count();
    out.every_ = std::max<int64_t>(1, seconds);
    return out;
  }
  if (text.starts_with('@')) {
    const auto* found = std::find_if(kNicknames.begin(), kNicknames.end(),
                                     [&](const Nickname& n) { return n.name == text; });
    if (found == kNicknames.end()) return wrong("\"" + std::string(text) + "\" is unknown");
    text = found->schedule;
  }
  std::vector<std::string_view> parts = split(text, " \t");
  if (parts.size() != kFields.size())
    return wrong("it has " + std::to_string(parts.size()) + " fields instead of 5");
  std::array<Values, kFields.size()> values;
  for (size_t i = 0; i < kFields.size(); ++i) {
    auto parsed = parse_field(kFields[i], parts[i]);
    if (!parsed) return parsed.error();
    values[i] = *parsed;
  }
  out.minutes_ = values[0].bits;
  out.hours_ = static_cast<uint32_t>(values[1].bits);
  out.days_ = static_cast<uint32_t>(values[2].bits);
  out.months_ = static_cast<uint32_t>(values[3].bits);
  out.weekdays_ = static_cast<uint32_t>(values[4].bits);
  out.fixed_time_ = parts[0].find_first_of("*?") != 0 && parts[1].find_first_of("*?") != 0;
  out.any_day_ = values[2].any;
  out.any_weekday_ = values[4].any;
  return out;
}

// If both the day of the month and that of the week are restricted, one of them is enough.
bool Schedule::matches_day(int64_t local_day) const {
  namespace c = std::chrono;
  c::sys_days day{c::days(local_day)};
  c::year_month_day date(day);
  if (!has(months_, unsigned(date.month()))) return false;
  bool by_date = has(days_, unsigned(date.day()));
  bool by_weekday = has(weekdays_, c::weekday(day).c_encoding());
  return any_day_ || any_weekday_ ? by_date && by_weekday : by_date || by_weekday;
}

std::optional<int64_t> Schedule::next(int64_t after, const TimeZone& zone) const {
  if (every_ > 0) return after + every_;
  if (!fixed_time_) return next_match(after, zone);
  const TimeZone steady;
  for (auto local = next_match(after + zone.offset_at(after), steady); local;
       local = next_match(*local, steady)) {
    if (int64_t time = first_moment(*local, zone); time > after) return time;
  }
  return std::nullopt;
}

// The next moment at which the zone's clocks show a matching minute.
std::optional<int64_t> Schedule::next_match(int64_t after, const TimeZone& zone) const {
  int64_t time = after + 1;
  int64_t seconds = (time + zone.offset_at(time)) % kMinute;
  if (seconds != 0) time += kMinute - seconds;
  while (time <= after + kHorizon) {
    int64_t local = time + zone.offset_at(time);
    int64_t day = day_of(local), second = local - day * kDay;
    if (!matches_day(day)) {
      time = next_day(time, zone);
    } else if (!has(hours_, second / kHour)) {
      time += kHour - second % kHour;
    } else if (!has(minutes_, second % kHour / kMinute)) {
      time += kMinute;
    } else {
      return time;
    }
  }
  return std::nullopt;
}

Schedule::Missed Schedule::missed(int64_t after, int64_t now, const TimeZone& zone) const {
  Missed out;
  if (every_ > 0) {
    int64_t count = now > after ? (now - after) / every_ : 0;
    if (count > 0) out.latest = after + count * every_;
    out.count = static_cast<int>(std::min<int64_t>(count, kCounted + 1));
    return out;
  }
  for (auto time = next(after, zone); time && *time <= now && out.count <= kCounted;
       time = next(*time, zone)) {
    out.latest = time;
    ++out.count;
  }
  if (out.count <= kCounted) return out;
  // `before` has a start between itself and `now`, `latest` has none.
  int64_t before = *out.latest, latest = now;
  if (auto more = next(before, zone); !more || *more > now) return out;
  while (latest - before > 1) {
    int64_t middle = before + (latest - before) / 2;
    auto time = next(middle, zone);
    (time && *time <= now ? before : latest) = middle;
  }
  out.latest = latest;
  return out;
}

}  // namespace kubus::cron
