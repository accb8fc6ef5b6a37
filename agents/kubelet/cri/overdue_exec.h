// Ends what a command in a container has started, when the command's time is over. A runtime kills
// only the command itself. Its children would run on, and become zombies of a first process that
// doesn't collect them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kubus::kubelet {

// Returns the time since the boot, in the unit of the start times in /proc.
uint64_t process_clock();

struct OverdueExec {
  std::string container;  // its id
  std::vector<std::string> command;
  uint64_t requested = 0, due = 0;  // by process_clock()
};

// Kills the command's descendants, the deepest first, so that their parents collect them. Returns
// when none is left, or after half a second. It may block for longer on a process that hangs.
void kill_descendants(const OverdueExec& exec);

}  // namespace kubus::kubelet
