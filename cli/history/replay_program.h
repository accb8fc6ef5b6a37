// Runs a user's program against a private replay.
#pragma once

#include "agents/machine/interface/private_replay.h"
#include "cli/command/session.h"

namespace kubus::cli {

// Starts the replay and the command in `call.words`, and returns the command's exit code; 130 if
// the user interrupts. Terminates the command if it outlasts the recording by --timeout. kTimeout:
// it didn't follow any events within that time. kUnavailable: the replay failed.
Result<int> play_to_program(const Invocation& call, PrivateReplayOptions options);

}  // namespace kubus::cli
