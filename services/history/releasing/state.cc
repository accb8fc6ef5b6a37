#include "services/history/releasing/state.h"

#include <algorithm>
#include <array>
#include <boost/json/array.hpp>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/releases/releases.h"

namespace kubus::releasing {
namespace {

namespace json = boost::json;

// In the order of the enumerations.
constexpr std::array kPhaseNames{"Running",  "Watching", "Completed",
                                 "Reverted", "Failed",   "Cancelled"};
constexpr std::array kReasonNames{"",         "Refused",    "Outdated",   "NoSnapshot",
                                  "NotReady", "TimedOut",   "Superseded", "Restored",
                                  "Invalid",  "GuardFailed"};

template <class Enum>
Enum value_named(const auto& names, const flatbuffers::String* name, Enum unknown) {
  const auto found = std::ranges::find(names, text_of(name));
  return found == names.end() ? unknown : static_cast<Enum>(found - names.begin());
}

// These return null for what isn't set, which removes the field.
json::value text_field(std::string_view text) {
  return text.empty() ? json::value() : json::value(text);
}

json::value time_field(int64_t seconds) {
  return seconds == 0 ? json::value() : json::value(codec::format_time(seconds));
}

json::value list_field(const std::vector<std::string>& names) {
  return names.empty() ? json::value() : json::value(json::array(names.begin(), names.end()));
}

}  // namespace

Progress progress_of(const Object& release) {
  const auto& status = status_of_release(release);
  return {.phase = value_named(kPhaseNames, status.phase(), Phase::kFailed),
          .reason = value_named(kReasonNames, status.reason(), Reason::kInvalid),
          .message = string_of(status.message()),
          .done = static_cast<size_t>(status.done().value_or(0)),
          .waiting_since = status.waiting_since().value_or(0),
          .end_time = status.end_time().value_or(0),
          .yields = status.yields().value_or(false),
          .snapshots = strings_of(status.snapshots()),
          .jobs = strings_of(status.jobs()),
          .guard = string_of(status.guard())};
}

json::object patch_of(const Progress& progress) {
  json::object status{{"phase", kPhaseNames.at(static_cast<size_t>(progress.phase))},
                      {"reason", text_field(kReasonNames.at(static_cast<size_t>(progress.reason)))},
                      {"message", text_field(progress.message)},
                      {"done", progress.done},
                      {"waitingSince", time_field(progress.waiting_since)},
                      {"endTime", time_field(progress.end_time)},
                      {"yields", nullptr},
                      {"snapshots", list_field(progress.snapshots)},
                      {"jobs", list_field(progress.jobs)},
                      {"guard", text_field(progress.guard)}};
  if (progress.yields) status["yields"] = true;
  return {{"status", std::move(status)}};
}

bool is_valid_step(bus::Log& log, const Progress& last, const Progress& next) {
  return KUBUS_HOLDS(log, !last.has_ended() && next.phase >= last.phase) &&
         KUBUS_HOLDS(log, next.done >= last.done) &&
         KUBUS_HOLDS(log, last.phase == Phase::kRunning || next.done == last.done) &&
         KUBUS_HOLDS(log, (next.phase == Phase::kFailed) == (next.reason != Reason::kNone)) &&
         KUBUS_HOLDS(log, next.has_ended() == (next.end_time != 0)) &&
         KUBUS_HOLDS(log, next.waiting_since == 0 || next.phase == Phase::kRunning) &&
         KUBUS_HOLDS(log, !next.yields || next.waiting_since != 0) &&
         KUBUS_HOLDS(log, next.phase != Phase::kWatching || !next.guard.empty());
}

}  // namespace kubus::releasing
