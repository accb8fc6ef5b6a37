// Points in the history: from an argument to a revision.
#pragma once

#include <string>

#include "cli/command/session.h"
#include "schemas/lib/options/options.h"

namespace kubus::cli {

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
Result<HistoryRange> history_range(Session& session, const bus::LaneId& lane = {});

// Returns the last revision at or before that point; of a time, the last one in the lane, or 0 if
// the history starts later. kBadRequest: it lies in the future; kExpired: it was compacted.
Result<Revision> revision_of(Session& session, const Point& point, const bus::LaneId& lane = {});

// Returns the time of a revision in Unix nanoseconds; 0 if it was compacted.
Result<int64_t> time_of(Session& session, Revision revision);

// --at of verbs that read objects.
void add_at_option(Options* options);
// The revision at which everything is read, 0 without --at, and its time or the current one.
struct ReadPoint {
  Revision revision;
  int64_t time_ns = 0;
};
Result<ReadPoint> read_point(Session& session, const Invocation& call);

// The revision after which a range starts: `--since` and `--from`. The option's own revision is not
// part of the range. If the history starts after a time, prints a note and returns its start.
// kExpired: a revision was compacted.
Result<Revision> start_after(Session& session, const std::string& option, const std::string& text,
                             const bus::LaneId& lane = {});
// The last revision of a range: `--until` and `--to`. "" : the newest.
Result<Revision> end_at(Session& session, const std::string& option, const std::string& text,
                        const bus::LaneId& lane = {});

}  // namespace kubus::cli
