#include "cli/check/checked_command.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <csignal>

#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::cli::check {

CheckedCommand::CheckedCommand(Session& session)
    : session_(session), signals_(session.host().loop(), SIGINT, SIGTERM, SIGCHLD) {
  pass_on_signals();
}

CheckedCommand::~CheckedCommand() {
  // The session no longer runs its loop once it is interrupted.
  while (runs()) {
    if (session_.host().loop().run_one() == 0) session_.host().loop().restart();
  }
}

Status CheckedCommand::start(const std::vector<std::string>& argv, bool output_to_stderr) {
  constexpr int kNotStarted = 127;
  // Other descriptors stay open, for arguments such as <(…).
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  if (output_to_stderr) posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
  sigset_t ignored_here;
  sigemptyset(&ignored_here);
  sigaddset(&ignored_here, SIGPIPE);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigdefault(&attributes, &ignored_here);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
  int failed = ::posix_spawnp(&pid_, argv[0].c_str(), &actions, &attributes,
                              argument_pointers(argv).data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (failed == 0) return {};
  pid_ = 0;
  exit_code_ = kNotStarted;
  errno = failed;
  return errno_error("can't run " + argv[0]);
}

bool CheckedCommand::runs() {
  constexpr int kKilled = 128;
  int status = 0;
  if (pid_ != 0 && ::waitpid(pid_, &status, WNOHANG) == pid_) {
    pid_ = 0;
    exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : kKilled + WTERMSIG(status);
  }
  return pid_ != 0;
}

void CheckedCommand::send(int signal) {
  if (runs()) ::kill(pid_, signal);
}

// SIGCHLD only wakes the loop.
void CheckedCommand::pass_on_signals() {
  signals_.async_wait([this](const boost::system::error_code& cancelled, int signal) {
    if (cancelled) return;
    // Ctrl-C has reached the command already, and many tools skip their cleanup at the second one.
    bool typed = signal == SIGINT && ::tcgetpgrp(STDIN_FILENO) == ::getpgrp();
    if (signal != SIGCHLD && !typed) send(signal);
    pass_on_signals();
  });
}

}  // namespace kubus::cli::check
