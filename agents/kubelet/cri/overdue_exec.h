// Ends what a command in a container has started, when the command's time is over. A runtime kills
// only the command itself. Its children would run on, and become zombies of a first process that
// doesn't collect them.
#pragma once

#include <cstdint>

#include "agents/kubelet/cri/exec_processes.h"

namespace kubus::kubelet {

// Returns the time since the boot, in the unit of the start times in /proc.
uint64_t process_clock();

// The commands that may run in each container, so that none is killed in place of another.
class RunningCommands {
 public:
  // Adds a probe or hook, and returns its number.
  uint64_t begin(const std::string& container);
  // Removes it at its answer or timeout. Returns false if the other of the two came first.
  bool end(uint64_t number) { return containers_.erase(number) > 0; }
  // Records the start of a user's command, whose end isn't reported.
  void note_stream(const std::string& container);
  // See OverdueExec::is_alone. Call it after the command's end().
  bool is_alone(const OverdueExec& exec) const;

 private:
  uint64_t last_number_ = 0;
  std::map<uint64_t, std::string> containers_;   // by the numbers of commands
  std::map<std::string, uint64_t> last_stream_;  // by container
};

// Kills the command's processes. Those of a probe end the deepest first, so that their parents
// collect them. A hook ends before its children, because it must not go on to its next step.
// Returns when none is left, or after about a second. It may block for longer on a process that
// hangs.
void kill_overdue(const OverdueExec& exec);

}  // namespace kubus::kubelet
