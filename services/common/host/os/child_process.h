// Child processes and directories that don't outlive this process, however it ends.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus {

class ChildProcess {
 public:
  // Writes the process's standard error to the file `log`. kUnavailable: it can't be started.
  static Result<std::unique_ptr<ChildProcess>> start(const std::vector<std::string>& argv,
                                                     const std::string& log);
  // Starts a user's command by env(1), with this process's standard streams and with
  // `variables` (NAME=VALUE). Its process group ends with this object. It has no line() and no log.
  static Result<std::unique_ptr<ChildProcess>> start_attached(
      const std::vector<std::string>& argv, const std::vector<std::string>& variables);
  ~ChildProcess();  // stops it with SIGTERM
  ChildProcess(const ChildProcess&) = delete;

  // Blocks until the process has written a line to standard output. kUnavailable: it ended before;
  // the message is last_error().
  Result<std::string> line();
  bool runs();
  // Sends the signal, and SIGKILL three seconds later. Blocks until the process has ended.
  void stop(int signal);
  // Valid once runs() is false. 128 and more: killed by a signal.
  int exit_code() const { return exit_code_; }
  const std::string& name() const { return name_; }
  // The last error message in its log, or the last line.
  std::string last_error() const;

 private:
  ChildProcess(std::string name, std::string log, pid_t pid, int output);
  std::string name_, log_;
  pid_t pid_ = 0;
  pid_t group_ = 0;  // of an attached process
  int output_ = -1, exit_code_ = 0;
};

// A new directory that is removed with this object or when this process ends.
class TemporaryDirectory {
 public:
  static Result<std::unique_ptr<TemporaryDirectory>> create(const std::string& path);
  ~TemporaryDirectory();
  TemporaryDirectory(const TemporaryDirectory&) = delete;

 private:
  TemporaryDirectory(pid_t pid, int alive) : pid_(pid), alive_(alive) {}
  pid_t pid_;
  int alive_;  // a pipe; when it closes, the directory is removed
};

}  // namespace kubus
