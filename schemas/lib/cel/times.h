// The text forms and ranges of timestamps and durations. Internal to this library.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/cel/value.h"

namespace kubus::cel {

inline constexpr int64_t kNanosPerSecond = 1'000'000'000;

// Returns an error outside the years 1 to 9999. `nanoseconds` can have any value.
Value checked_timestamp(int64_t seconds, int64_t nanoseconds);
// Reads RFC 3339.
std::optional<Value> parse_timestamp(std::string_view text);
// Reads "2026-01-31".
std::optional<Value> parse_date(std::string_view text);
// Reads "-1h30.5m". With `words` also "2 days" and "1w", as the format `duration` of schemas does.
std::optional<int64_t> parse_nanoseconds(std::string_view text, bool words = false);

std::string timestamp_text(const Value& timestamp);
std::string duration_text(int64_t nanoseconds);

}  // namespace kubus::cel
