// How a process shows its supervisor that its loop runs: by a signal every second.
#pragma once

#include <csignal>

namespace kubus::bus {

// Holds the supervisor's pid. Only its own children send the signal.
inline constexpr const char* kWatchedBy = "KUBUS_WATCHED_BY";

// Signals of this kind are queued, so none hides another sender's.
inline int sign_of_life() {
  return SIGRTMIN;
}

}  // namespace kubus::bus
