// The option --foreground of `up` and `join`.
#pragma once

#include "agents/machine/interface/commands.h"

namespace kubus::machine::commands {

// Calls `start`. With --foreground it does so in a child process, which returns its result, while
// this process reaps orphans until SIGTERM or SIGINT, and then runs `kubus down`; a further SIGINT
// adds --force. It also ends if the start fails or the supervisor ends, but outlasts a restart by
// `kubus up`. Must be called before the first thread starts.
Status start_and_stay(const Command& call, Status (*start)(const Command&));

}  // namespace kubus::machine::commands
