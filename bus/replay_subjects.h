// The subject that only replays have.
#pragma once

#include "bus/subjects.h"

namespace kubus::bus {

// Carries an empty signal, repeatedly while the replay is at the end of its range.
inline Subject replay_end(const Subjects& replay) {
  return Subject::received(replay.prefix() + "end");
}

inline Pattern all_replay_ends() {
  return Subjects::all_replays("end");
}

}  // namespace kubus::bus
