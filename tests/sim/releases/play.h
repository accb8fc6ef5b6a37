// Runs the commands of a case in a simulated cluster, until all Guards have ended.
#pragma once

#include <map>
#include <string>

#include "tests/sim/releases/cases.h"

namespace kubus::sim {

struct GuardResult {
  std::string state, message;
  int seconds = 0;  // from the command to the Guard's end
};

struct Played {
  std::map<size_t, GuardResult> guards;  // by the number of the version
  // Whether the last harmless version that was rolled out and not reverted serves in the end.
  bool last_good_serves = false;
};

// Whether the version gets no Pods, because nobody ends its pause or deletes the old ones.
bool is_never_rolled_out(const ReleaseCase& one, size_t version);

// `traces`: prints the changes of Guards, Pods and Problems. Throws if a command is refused, or if
// a Guard doesn't end.
Played play(const ReleaseCase& one, bool traces);

}  // namespace kubus::sim
