// The command of `kubus check`: runs beside the session's loop, with this process's input and
// output, and gets the signals that would end this process.
#pragma once

#include <sys/types.h>

#include <boost/asio/signal_set.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/command/session.h"

namespace kubus::cli::check {

class CheckedCommand {
 public:
  explicit CheckedCommand(Session& session);
  // Waits for the command: a check that fails must not cut a release short.
  ~CheckedCommand();
  CheckedCommand(const CheckedCommand&) = delete;

  // Looks `argv[0]` up in PATH. A command that can't be started has ended with 127, as in a shell.
  Status start(const std::vector<std::string>& argv, bool output_to_stderr);
  bool runs();
  // Sends the signal if the command still runs.
  void send(int signal);
  // Not set while it runs, and without a command. 128 and more: killed by a signal.
  std::optional<int> exit_code() const { return exit_code_; }

 private:
  void pass_on_signals();

  Session& session_;
  boost::asio::signal_set signals_;
  pid_t pid_ = 0;
  std::optional<int> exit_code_;
};

}  // namespace kubus::cli::check
