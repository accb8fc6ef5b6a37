// Prints the history at the pace at which it happened.
#pragma once

#include <string>

#include "cli/history/arguments.h"
#include "services/history/replay/player.h"

namespace kubus::cli {

// The events behind `from` up to `to`.
struct Range {
  Revision from, to;
};
// Parses --from and --to, which both belong to the range. kExpired: the start was compacted;
// kBadRequest: the range is empty or ends in the future.
Result<Range> range_of(Session& session, const std::string& from, const std::string& to);

struct TextReplayOptions {
  bus::LaneId lane;
  Range range;
  replay::Speed speed;
  std::string output;  // "line", "json", "none"
  std::string name;    // `kubus replay control NAME`
};

// Prints the events of the lane until the range ends, the user presses `q` or interrupts.
Status replay_text(Session& session, const TextReplayOptions& options);

// Sends a command to the replay of that name and returns its answer, a JSON object.
Result<std::string> send_command(Session& session, const std::string& name,
                                 const std::string& command);

}  // namespace kubus::cli
