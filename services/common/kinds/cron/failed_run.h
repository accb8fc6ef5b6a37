// A CronJob's latest scheduled run that didn't succeed. Its controller records it, because the Job
// may be deleted at once, or may never have existed. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::cron {

// An annotation with the outcome and the time, as in "Failed 2027-01-31T08:00:00Z".
inline constexpr std::string_view kFailedRun = "kubus.kubernetes.io/failed-run";

struct FailedRun {
  enum class Outcome : uint8_t {
    kFailed,
    kDeleted,  // before its end, usually by the policy Replace
    kOverdue,  // it goes on long after the next start was due
    kMissed,   // startingDeadlineSeconds has passed
    kRefused,  // the API doesn't accept its Job
  };
  static constexpr std::array<std::string_view, 5> kOutcomes{"Failed", "Deleted", "Overdue",
                                                             "Missed", "Refused"};

  Outcome outcome = Outcome::kFailed;
  int64_t time = 0;  // Unix seconds

  std::string text() const {
    return std::string(kOutcomes.at(static_cast<size_t>(outcome))) + " " + codec::format_time(time);
  }
  // Returns nullopt for a malformed text.
  static std::optional<FailedRun> parse(std::string_view text) {
    const auto* word = std::ranges::find(kOutcomes, take_until(&text, ' '));
    const std::optional<int64_t> time = codec::parse_time(text);
    if (word == kOutcomes.end() || !time) return std::nullopt;
    return FailedRun{static_cast<Outcome>(word - kOutcomes.begin()), *time};
  }
};

}  // namespace kubus::cron
