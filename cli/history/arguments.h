// Arguments of the verbs that read the history: objects and points in time.
#pragma once

#include <string>

#include "cli/command/session.h"
#include "cli/objects/resources.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/spans.h"

namespace kubus::cli {

// Returns the only object that the arguments name. kBadRequest shows an example with `verb`.
Result<ObjectKey> one_object(const Invocation& call, const char* verb);

// Prints its lines to standard error when it is destroyed.
struct PrintedNotes {
  PrintedNotes() = default;
  PrintedNotes(const PrintedNotes&) = delete;
  ~PrintedNotes();
  Notes lines;
};

// --at of verbs that read objects.
void add_at_option(Options* options);
// The revision at which everything is read, 0 without --at, and its time or the current one.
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
