#include "services/common/host/os/child_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus {
namespace {

constexpr int kStopTimeoutMs = 3000, kPollMs = 20;

// kUnavailable: it ended before the line did; kTimeout: interrupted.
Result<std::string> read_line(int from) {
  std::string text;
  char c = 0;
  while (true) {
    ssize_t got = ::read(from, &c, 1);
    if (got < 0 && errno == EINTR) return Error(Code::kTimeout, "interrupted");
    if (got <= 0) return Error(Code::kUnavailable, "the process ended");
    if (c == '\n') return text;
    text += c;
  }
}

// Calls only functions that are safe between fork and exec in a process with threads.
[[noreturn]] void become(char* const* argv, int in, int out, int err) {
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::setsid();
  ::dup2(in, STDIN_FILENO);
  ::dup2(out, STDOUT_FILENO);
  ::dup2(err, STDERR_FILENO);
  ::execv(argv[0], argv);
  ::_exit(127);
}

// Starts a process that is killed when this one ends. Returns fork()'s result.
pid_t fork_dependent(const std::vector<std::string>& argv, int in, int out, int err) {
  std::vector<char*> args = argument_pointers(argv);
  pid_t parent = ::getpid(), pid = ::fork();
  if (pid != 0) return pid;
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(127);
  std::signal(SIGPIPE, SIG_DFL);
  become(args.data(), in, out, err);
}

}  // namespace

Result<std::unique_ptr<ChildProcess>> ChildProcess::start(const std::vector<std::string>& argv,
                                                          const std::string& log) {
  std::string name = argv[0].substr(argv[0].rfind('/') + 1);
  if (argv[0].empty())
    return Error(Code::kUnavailable,
                 "a program of Kubus is missing; reinstall or build all programs");
  int output[2];
  if (::pipe2(output, O_CLOEXEC) != 0) return errno_error("pipe", Code::kUnavailable);
  int nothing = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  int err = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  pid_t pid = fork_dependent(argv, nothing, output[1], err);
  for (int fd : {nothing, err, output[1]}) ::close(fd);
  if (pid < 0) {
    ::close(output[0]);
    return errno_error("fork", Code::kUnavailable);
  }
  return std::unique_ptr<ChildProcess>(new ChildProcess(std::move(name), log, pid, output[0]));
}

Result<std::unique_ptr<ChildProcess>> ChildProcess::start_attached(
    const std::vector<std::string>& argv, const std::vector<std::string>& variables) {
  std::vector<std::string> command{"/usr/bin/env"};
  command.insert(command.end(), variables.begin(), variables.end());
  command.insert(command.end(), argv.begin(), argv.end());
  pid_t pid = fork_dependent(command, STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO);
  if (pid < 0) return errno_error("fork", Code::kUnavailable);
  std::unique_ptr<ChildProcess> out(new ChildProcess(argv[0], "", pid, -1));
  out->group_ = pid;
  return out;
}

ChildProcess::ChildProcess(std::string name, std::string log, pid_t pid, int output)
    : name_(std::move(name)), log_(std::move(log)), pid_(pid), output_(output) {}

ChildProcess::~ChildProcess() {
  if (output_ >= 0) ::close(output_);
  stop(SIGTERM);
  if (group_ != 0) ::kill(-group_, SIGKILL);
}

void ChildProcess::stop(int signal) {
  if (!runs()) return;
  ::kill(group_ != 0 ? -group_ : pid_, signal);
  for (int waited = 0; waited < kStopTimeoutMs && runs(); waited += kPollMs)
    ::poll(nullptr, 0, kPollMs);
  if (!runs()) return;
  ::kill(pid_, SIGKILL);
  while (runs()) ::poll(nullptr, 0, kPollMs);
}

bool ChildProcess::runs() {
  constexpr int kSignal = 128;
  int status = 0;
  if (pid_ != 0 && ::waitpid(pid_, &status, WNOHANG) != 0) {
    pid_ = 0;
    exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : kSignal + WTERMSIG(status);
  }
  return pid_ != 0;
}

Result<std::string> ChildProcess::line() {
  auto text = read_line(output_);
  if (text || text.error().code == Code::kTimeout) return text;
  return Error(Code::kUnavailable, last_error());
}

std::string ChildProcess::last_error() const {
  std::string last, prefix = name_ + ": ", said;
  for (const std::string& line : read_lines(log_)) {
    if (!line.empty()) last = line;
    if (line.starts_with(prefix)) said = line.substr(prefix.size());
  }
  if (!said.empty()) return said;  // other lines are its log
  return last.empty() ? name_ + " ended" : last;
}

Result<std::unique_ptr<TemporaryDirectory>> TemporaryDirectory::create(const std::string& path) {
  std::vector<std::string> argv{find_program("kubus-replay"), "--sweep", path};
  if (argv[0].empty()) return Error(Code::kUnavailable, "the program kubus-replay is missing");
  int alive[2], ready[2];
  if (::pipe2(alive, O_CLOEXEC) != 0) return errno_error("pipe", Code::kUnavailable);
  if (::pipe2(ready, O_CLOEXEC) != 0) {
    for (int fd : alive) ::close(fd);
    return errno_error("pipe", Code::kUnavailable);
  }
  int nothing = ::open("/dev/null", O_WRONLY | O_CLOEXEC);
  std::vector<char*> args = argument_pointers(argv);
  pid_t pid = ::fork();
  if (pid == 0) become(args.data(), alive[0], ready[1], nothing);
  for (int fd : {alive[0], ready[1], nothing}) ::close(fd);
  auto created = pid < 0 ? errno_error("fork", Code::kUnavailable) : read_line(ready[0]);
  ::close(ready[0]);
  if (pid < 0) ::close(alive[1]);
  if (pid < 0) return created.error();
  std::unique_ptr<TemporaryDirectory> out(new TemporaryDirectory(pid, alive[1]));
  if (!created) return Error(Code::kUnavailable, "cannot create the directory " + path);
  return out;
}

TemporaryDirectory::~TemporaryDirectory() {
  ::close(alive_);
  ::waitpid(pid_, nullptr, 0);
}

}  // namespace kubus
