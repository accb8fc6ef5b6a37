// Points and ranges of the history as users write them. Errors name the option or parameter.
#pragma once

#include <string>
#include <vector>

#include "services/history/inquiry/points.h"

namespace kubus::inquiry {

// Remarks beside an answer, such as "the history doesn't go back that far".
using Notes = std::vector<std::string>;

// A point as text (see parse_point), and the name under which the user gave it: "--at", "since".
struct NamedPoint {
  std::string option, text;
};

// The revision at which everything is read, 0 for the present, and its time or the current one.
struct ReadPoint {
  Revision revision;
  int64_t time_ns = 0;
};
Result<ReadPoint> resolve_point(Source& source, const NamedPoint& at, const bus::LaneId& lane,
                                Notes* notes);

// Returns the revision after which a range starts. If the history starts after a time, adds a note
// and returns its start. kExpired: a revision was compacted.
Result<Revision> resolve_start(Source& source, const NamedPoint& since, const bus::LaneId& lane,
                               Notes* notes);
// Returns the last revision of a range; without text, the newest.
Result<Revision> resolve_end(Source& source, const NamedPoint& until, const bus::LaneId& lane,
                             Notes* notes);

struct EventSpan {
  Revision after, to;
};
// Returns the range of events to read. Without `since` that is the entire history or, if the reader
// will `follow` new events, nothing.
Result<EventSpan> resolve_span(Source& source, const NamedPoint& since, const NamedPoint& until,
                               bool follow, const bus::LaneId& lane, Notes* notes);

}  // namespace kubus::inquiry
