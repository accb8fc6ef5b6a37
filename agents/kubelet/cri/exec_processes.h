// Finds the processes of a command in a container, which the runtime doesn't name. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace kubus::kubelet {

struct OverdueExec {
  std::string container;  // its id
  std::vector<std::string> command;
  uint64_t requested = 0, due = 0;  // by process_clock()
  bool is_probe = false;
  // Whether no other probe or hook runs, and no command of a user can have started in that time.
  bool is_alone = false;
};

struct ContainerProcess {
  int parent = 0, session = 0;
  uint64_t started = 0;                 // by process_clock()
  std::vector<std::string> words = {};  // its command line
  std::set<std::string> outputs = {};   // the pipes to the runtime among its two outputs
};

// The living processes of one container.
struct ContainerProcesses {
  int first = 0;  // its parent is the runtime's shim, as is the parent of each command
  std::map<int, ContainerProcess> by_pid = {};
};

// What the processes of a command inherit, and keep when their parent ends.
struct ExecTrace {
  int root = 0;     // the command itself; 0: it has ended, but its output is still open
  int session = 0;  // 0: it has no session of its own
  std::set<std::string> outputs = {};
};

// Returns nullopt if it is uncertain which processes are the command's.
std::optional<ExecTrace> trace_exec(const ContainerProcesses& all, const OverdueExec& exec);
// Returns the command's processes, each after its parent.
std::vector<int> processes_of(const ContainerProcesses& all, const OverdueExec& exec,
                              const ExecTrace& trace);

}  // namespace kubus::kubelet
