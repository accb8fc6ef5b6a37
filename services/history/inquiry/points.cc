#include "services/history/inquiry/points.h"

#include <algorithm>
#include <ctime>

#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/replay/lane_source.h"

namespace kubus::inquiry {
namespace {

// Every reader may ask about this lane: it has only the events that they may watch.
bus::LaneId readable_lane() {
  return {"", "", "*", "", ""};
}

// Stores of earlier releases have no filtered lanes, and serve during an upgrade.
bool is_from_earlier_store(const Result<kit::Answer>& answer) {
  return !answer && answer.error().message == phrase::kMalformedLane;
}

wire::RequestT point_request(const Point& point) {
  wire::RequestT request = replay::history_request(readable_lane(), Revision());
  request.operations[0]->verb = wire::Verb::Heads;
  request.operations[0]->revision = point.revision;
  request.operations[0]->at_time = point.time_ns;
  return request;
}

Result<Revision> revision_at(Source& source, int64_t time_ns) {
  auto answer = source.call(point_request({.time_ns = time_ns}));
  if (answer) return Revision(answer->outcome().head());
  if (!is_from_earlier_store(answer)) return answer.error();
  auto listed = source.call(replay::revision_at_request(time_ns));
  if (!listed && listed.error().message == phrase::kBeforeHistory) return Revision();
  if (!listed) return listed.error();
  return Revision(listed->outcome().revision());
}

// Parses what short_time() writes, and the same without seconds. A time of day is its latest
// occurrence. The result is the end of that second, so that the changes shown with it are included.
std::optional<int64_t> parse_local_time(const std::string& text, int64_t now_ns) {
  constexpr int64_t kSecond = 1'000'000'000, kMaxSeconds = INT64_MAX / kSecond - 1;
  std::time_t now = now_ns / kSecond;
  for (std::string_view form : {"%T", "%R", "%F %T", "%F %R"}) {
    std::tm time{};
    ::localtime_r(&now, &time);
    time.tm_sec = 0;
    time.tm_isdst = -1;
    const char* end = ::strptime(text.c_str(), form.data(), &time);
    if (end != text.c_str() + text.size()) continue;
    std::tm day_before = time;
    --day_before.tm_mday;
    std::time_t seconds = std::mktime(&time);
    if (seconds > now && !form.starts_with("%F")) seconds = std::mktime(&day_before);
    if (seconds > 0 && seconds < kMaxSeconds) return (seconds + 1) * kSecond - 1;
  }
  return std::nullopt;
}

}  // namespace

Result<Point> parse_point(const std::string& option, const std::string& text, int64_t now_ns) {
  Point out;
  if (text.empty()) return out;
  out.revision = parse_integer<uint64_t>(text).value_or(0);
  if (out.revision != 0) return out;
  std::string_view age = text;
  if (age.starts_with('-')) age.remove_prefix(1);
  if (auto length = parse_duration(age)) {
    out.time_ns = now_ns - length->count();
  } else if (auto time = codec::parse_micro_time(text)) {
    // Nanoseconds reach from the year 1678 to 2262, and so beyond any history.
    out.time_ns = std::clamp<int64_t>(*time, INT64_MIN / 1000, INT64_MAX / 1000) * 1000;
  } else if (auto local = parse_local_time(text, now_ns)) {
    out.time_ns = *local;
  } else {
    return Error(Code::kBadRequest,
                 option +
                     " takes a revision (1200), a time (05:38:44, 2026-11-23T05:00:00Z) or "
                     "an age (-10m), not \"" +
                     text + "\"");
  }
  return out;
}

// Nothing follows the last revision, and the answer has the bounds of the history.
Result<HistoryRange> history_range(Source& source, const bus::LaneId& lane) {
  auto ask = [&](const bus::LaneId& of) {
    return source.call(replay::history_request(of, Revision(UINT64_MAX)));
  };
  auto answer = ask(lane == bus::LaneId() ? readable_lane() : lane);
  if (is_from_earlier_store(answer)) answer = ask({});
  if (!answer) return answer.error();
  return HistoryRange{Revision(answer->outcome().oldest()), Revision(answer->outcome().revision())};
}

Result<Revision> revision_of(Source& source, const Point& point, const bus::LaneId& lane) {
  if (point.revision == 0) return revision_at(source, point.time_ns);
  auto range = history_range(source, lane);
  if (!range) return range.error();
  std::string shown = "revision " + std::to_string(point.revision);
  if (Revision(point.revision) > range->newest) {
    return Error(Code::kBadRequest, shown + " is in the future; the newest is " +
                                        std::to_string(range->newest.value()));
  }
  if (Revision(point.revision) < range->oldest) {
    return Error(Code::kExpired, shown + " was compacted; the history starts at revision " +
                                     std::to_string(range->oldest.value()));
  }
  return Revision(point.revision);
}

Revision last_change_at(Source& source, Revision at) {
  auto answer = source.call(point_request({.revision = at.value()}));
  // Earlier stores answer with an error or with their newest revision.
  return answer ? std::min(at, Revision(answer->outcome().head())) : at;
}

Result<int64_t> time_of(Source& source, Revision revision) {
  if (!revision) return 0;
  auto answer = source.call(point_request({.revision = revision.value()}));
  if (is_from_earlier_store(answer))
    answer = source.call(replay::history_request({}, Revision(revision.value() - 1)));
  if (!answer) return answer.error().code == Code::kExpired ? Result<int64_t>(0) : answer.error();
  const auto* events = answer->outcome().events();
  const auto* bytes = events && events->size() > 0 ? events->Get(0)->bytes() : nullptr;
  auto event = bytes ? kit::EventView::from(answer->payload().part({bytes->data(), bytes->size()}),
                                            source.kinds())
                     : std::nullopt;
  if (!event || event->revision() != revision) return 0;
  return event->event().time();
}

}  // namespace kubus::inquiry
