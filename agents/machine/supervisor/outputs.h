// What the children print, copied to their logs. They write to pipes, so their logs can be rotated
// although some are programs that never open them again.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agents/machine/supervisor/log_file.h"

namespace kubus::machine {

class Outputs {
 public:
  Outputs(std::string directory, LogLimits limits);
  ~Outputs();
  Outputs(const Outputs&) = delete;

  // Returns the writing end of a new pipe to the log with this name, for the caller to close; -1:
  // there are too many open files.
  int open(const std::string& name);
  // Copies what is printed until `fd` is readable or the time is over.
  void copy_until(int fd, int timeout_ms);
  // Copies what has been printed so far.
  void copy_rest();

 private:
  struct Pipe {
    int fd;
    LogFile* log;
  };
  static bool copy(const Pipe& pipe);

  std::string directory_;
  LogLimits limits_;
  std::map<std::string, LogFile> logs_;  // by name
  std::vector<Pipe> pipes_;              // also of processes that a child has left behind
};

}  // namespace kubus::machine
