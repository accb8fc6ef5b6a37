#include "services/history/inquiry/spans.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/codec/scalars.h"

namespace kubus::inquiry {
namespace {

void note_later_start(Source& source, const NamedPoint& given, Revision first, Notes* notes) {
  constexpr int64_t kSecond = 1'000'000'000;
  auto started = time_of(source, first);
  std::string when = started && *started != 0
                         ? fmt::format("at {}", codec::format_time(*started / kSecond))
                         : "later";
  notes->push_back(fmt::format("{} {}: the history doesn't go back that far, it starts {}",
                               given.option, given.text, when));
}

// As revision_of, with errors that name the option, and a note if the history starts later.
Result<Revision> revision_of_text(Source& source, const NamedPoint& given, const bus::LaneId& lane,
                                  Notes* notes) {
  auto point = parse_point(given.option, given.text, source.now_ns());
  if (!point) return point.error();
  auto found = revision_of(source, *point, lane);
  if (!found) {
    return Error(found.error().code,
                 fmt::format("{} {}: {}", given.option, given.text, found.error().message));
  }
  if (!*found) note_later_start(source, given, Revision(1), notes);
  return found;
}

}  // namespace

Result<ReadPoint> resolve_point(Source& source, const NamedPoint& at, const bus::LaneId& lane,
                                Notes* notes) {
  ReadPoint out{Revision(), source.now_ns()};
  if (at.text.empty()) return out;
  auto point = parse_point(at.option, at.text, out.time_ns);
  if (!point) return point.error();
  auto found = revision_of_text(source, at, lane, notes);
  if (!found) return found.error();
  out.revision = std::max(*found, Revision(1));
  if (*found && point->time_ns != 0) return ReadPoint{out.revision, point->time_ns};
  auto time = time_of(source, out.revision);
  if (!time) return time.error();
  if (*time != 0) out.time_ns = *time;
  return out;
}

Result<Revision> resolve_start(Source& source, const NamedPoint& since, const bus::LaneId& lane,
                               Notes* notes) {
  if (since.text.empty() || since.text == "0") return Revision();
  auto point = parse_point(since.option, since.text, source.now_ns());
  if (!point) return point.error();
  auto found = revision_of_text(source, since, lane, notes);
  bool compacted = !found && found.error().code == Code::kExpired;
  if (!compacted || point->time_ns == 0) return found;
  auto range = history_range(source, lane);
  if (!range) return range.error();
  note_later_start(source, since, range->oldest.next(), notes);
  return range->oldest;
}

Result<Revision> resolve_end(Source& source, const NamedPoint& until, const bus::LaneId& lane,
                             Notes* notes) {
  if (!until.text.empty()) return revision_of_text(source, until, lane, notes);
  auto range = history_range(source, lane);
  if (!range) return range.error();
  return range->newest;
}

Result<EventSpan> resolve_span(Source& source, const NamedPoint& since, const NamedPoint& until,
                               bool follow, const bus::LaneId& lane, Notes* notes) {
  auto to = resolve_end(source, until, lane, notes);
  if (!to) return to.error();
  if (since.text.empty() && follow) return EventSpan{*to, *to};
  auto range = history_range(source, lane);
  if (!range) return range.error();
  if (since.text.empty()) return EventSpan{range->oldest, *to};
  auto after = resolve_start(source, since, lane, notes);
  if (!after) return after.error();
  if (*after < range->oldest) {
    return Error(Code::kExpired, fmt::format("the events after revision {} were compacted; the "
                                             "history starts after revision {}",
                                             after->value(), range->oldest.value()));
  }
  return EventSpan{*after, *to};
}

}  // namespace kubus::inquiry
