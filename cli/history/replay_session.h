// Runs the terminal side of a replay that other processes play.
#pragma once

#include <string>

#include "agents/machine/interface/private_replay.h"
#include "cli/command/session.h"

namespace kubus::cli {

// Forwards keys to the replay until one of its processes ends (an error if that failed), the user
// presses `q` or interrupts.
Status control_replay(Session& session, const std::string& name, PrivateReplay& replay);

}  // namespace kubus::cli
