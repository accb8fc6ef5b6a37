// Ends what a command in a container has started, when the command's time is over. A runtime kills
// only the command itself. Its children would run on, and become zombies of a first process that
// doesn't collect them.
#pragma once

#include <cstdint>

#include "agents/kubelet/cri/exec_processes.h"

namespace kubus::kubelet {

// Returns the time since the boot, in the unit of the start times in /proc.
uint64_t process_clock();

// The times of the last hooks and commands of users in each container. Probes don't count.
class RecentCommands {
 public:
  // Records one that is requested now, and returns the time.
  uint64_t note(const std::string& container);
  bool is_alone(const OverdueExec& exec) const;

 private:
  struct Times {
    uint64_t last = 0, before = 0;
  };
  std::map<std::string, Times> times_;
};

// Kills the command's processes. Those of a probe end the deepest first, so that their parents
// collect them. A hook ends before its children, because it must not go on to its next step.
// Returns when none is left, or after half a second. It may block for longer on a process that
// hangs.
void kill_overdue(const OverdueExec& exec);

}  // namespace kubus::kubelet
