// Points in the history: from an argument to a revision.
#pragma once

#include <string>

#include "services/history/inquiry/source.h"

namespace kubus::inquiry {

// A revision or a time; neither: now.
struct Point {
  uint64_t revision = 0;
  int64_t time_ns = 0;
  explicit operator bool() const { return revision != 0 || time_ns != 0; }
};

// Parses "1200", "2026-11-23T05:00:00Z", "-10m" or "10m" (both: ten minutes before `now_ns`); "" is
// now. kBadRequest names `option` and what it accepts.
Result<Point> parse_point(const std::string& option, const std::string& text, int64_t now_ns);

// The revisions behind `oldest` up to `newest` can be read; `oldest` is 0 if nothing was compacted.
// The caller needs a right to the lane; the result is the same for all lanes.
struct HistoryRange {
  Revision oldest, newest;
};
Result<HistoryRange> history_range(Source& source, const bus::LaneId& lane = {});

// Returns the last revision at or before that point; of a time, the last one in the lane, or 0 if
// the history starts later. kBadRequest: it lies in the future; kExpired: it was compacted.
Result<Revision> revision_of(Source& source, const Point& point, const bus::LaneId& lane = {});

// Returns the last change at or before `at`, which differs for the numbers that a restore skipped.
// Returns `at` if the store doesn't tell.
Revision last_change_at(Source& source, Revision at);

// Returns the time of a revision in Unix nanoseconds; 0 if it was compacted.
Result<int64_t> time_of(Source& source, Revision revision);

}  // namespace kubus::inquiry
