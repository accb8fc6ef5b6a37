#include "services/common/net/bytestream/program.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <csignal>
#include <cstring>

#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/net/bytestream/socket_link.h"

namespace kubus::stream {
namespace {

using Descriptor = boost::asio::posix::stream_descriptor;

// The descriptors of a started child, as its parent has them.
struct Spawned {
  pid_t pid = 0;
  int socket = -1, text = -1, exit = -1;
};

// Gives this process a view of the directory in which no path leads through a symbolic link.
bool hide_links(const char* directory, bool writable) {
  if (writable && ::flock(::open(directory, O_RDONLY), LOCK_EX) != 0) return false;
  mount_attr all{};
  all.attr_set = (writable ? MOUNT_ATTR_NOEXEC : MOUNT_ATTR_RDONLY) | MOUNT_ATTR_NODEV |
                 MOUNT_ATTR_NOSYMFOLLOW;
  // Linux before 5.14 can change only the top mount. In a container, flags can't be taken away.
  unsigned long top_flags = MS_NOSUID | MS_NODEV | MS_NOEXEC | MS_NOSYMFOLLOW;
  if (!writable) top_flags |= MS_RDONLY;
  return ::unshare(CLONE_NEWNS) == 0 &&
         ::mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) == 0 &&
         ::mount(directory, directory, nullptr, MS_BIND | MS_REC, nullptr) == 0 &&
         (::mount_setattr(AT_FDCWD, directory, AT_RECURSIVE, &all, sizeof(all)) == 0 ||
          ::mount(nullptr, directory, nullptr, MS_REMOUNT | MS_BIND | top_flags, nullptr) == 0);
}

// After hide_links(), so that neither path can lead out of that directory.
bool mount_substitutes(const ProgramOptions& options) {
  for (const auto& [path, substitute] : options.substitutes) {
    if (::mount(substitute.c_str(), path.c_str(), nullptr, MS_BIND, nullptr) != 0) return false;
  }
  return true;
}

// Calls only functions that are safe between fork and exec in a process with threads.
[[noreturn]] void become_program(const ProgramOptions& options, char* const* argv,
                                 char* const* environment, int socket, int text) {
  constexpr int kThird = 3, kCannotStart = 127;
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::signal(SIGPIPE, SIG_DFL);
  ::setsid();
  if (options.private_files) ::umask(S_IRWXG | S_IRWXO);
  // An unprivileged process can't go below the score that it was given, and keeps that.
  (void)write_all(::open("/proc/self/oom_score_adj", O_WRONLY), "0");
  socket = ::fcntl(socket, F_DUPFD, kThird + 1);
  ::dup2(text, STDERR_FILENO);
  ::dup2(options.third_descriptor ? ::open("/dev/null", O_RDONLY) : socket, STDIN_FILENO);
  ::dup2(options.third_descriptor ? STDERR_FILENO : socket, STDOUT_FILENO);
  ::dup2(socket, kThird);
  ::closefrom(options.third_descriptor ? kThird + 1 : kThird);
  if (!options.without_links.empty() &&
      (!hide_links(options.without_links.c_str(), options.writes_there) ||
       !mount_substitutes(options))) {
    (void)write_all(STDERR_FILENO, "the program can't get mounts of its own\n");
  } else if (::chdir(options.directory.c_str()) == 0) {
    ::execve(argv[0], argv, environment);
  }
  ::_exit(kCannotStart);
}

Result<Spawned> spawn_program(const ProgramOptions& options) {
  std::vector<std::string> variables;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    if (!options.variables.contains(std::string(*entry, std::strcspn(*entry, "="))))
      variables.emplace_back(*entry);
  }
  for (const auto& [name, value] : options.variables)
    variables.emplace_back(name + "=").append(value);
  std::vector<char*> argv = argument_pointers(options.argv),
                     environment = argument_pointers(variables);
  int sockets[2] = {-1, -1}, text[2] = {-1, -1};
  pid_t parent = ::getpid(), pid = -1;
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) == 0 &&
      ::pipe2(text, O_CLOEXEC) == 0)
    pid = ::fork();
  if (pid == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(1);
    become_program(options, argv.data(), environment.data(), sockets[1], text[1]);
  }
  int exit = pid < 0 ? -1 : static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
  Error error = errno_error("can't run " + options.argv[0], Code::kUnavailable);
  for (int fd : {sockets[1], text[1]}) ::close(fd);
  if (exit >= 0) return Spawned{pid, sockets[0], text[0], exit};
  for (int fd : {sockets[0], text[0]}) ::close(fd);
  if (pid > 0 && ::kill(pid, SIGKILL) == 0) ::waitpid(pid, nullptr, 0);
  return error;
}

// Also lives until the child is reaped. Its exit ends the stream.
class RunningProgram final : public SocketLink {
 public:
  RunningProgram(boost::asio::io_context& loop, const Spawned& child,
                 std::function<void(std::string_view)> on_line, bool reads_all)
      : SocketLink(loop),
        pid_(child.pid),
        text_(loop, child.text),
        exit_(loop, child.exit),
        on_line_(std::move(on_line)),
        awaits_output_(reads_all) {
    socket_.assign({AF_UNIX, 0}, child.socket);
  }

  // The exit is awaited only after the last line.
  void read_text() {
    text_.async_read_some(
        boost::asio::buffer(piece_),
        [self = shared_as<RunningProgram>()](boost::system::error_code code, size_t n) {
          self->on_text(code ? "\n" : std::string_view(self->piece_.data(), n));
          code ? self->await_exit() : self->read_text();
        });
  }

 private:
  void release(bool /*flush*/) override {
    handlers_.reset();
    on_line_ = nullptr;
    if (pid_ != 0) ::kill(pid_, SIGKILL);
    if (pid_ != 0) ::kill(-pid_, SIGKILL);  // its children
    boost::system::error_code ignored;
    socket_.close(ignored);
    text_.close(ignored);
    on_read_error({});
  }

  void on_read_error(boost::system::error_code /*code*/) override {
    if (std::exchange(awaits_output_, false) && text_has_ended_) await_exit();
  }

  void on_text(std::string_view text) {
    constexpr size_t kMaxLineBytes = 4096;
    for (char c : text) {
      if (c != '\n' && line_.size() < kMaxLineBytes) line_ += c;
      if (c != '\n') continue;
      if (on_line_ && !line_.empty()) on_line_(line_);
      line_.clear();
    }
  }

  void await_exit() {
    text_has_ended_ = true;
    if (awaits_output_) return;
    exit_.async_wait(
        Descriptor::wait_read, [self = shared_as<RunningProgram>()](boost::system::error_code) {
          constexpr int kSignal = 128;
          int status = 0;
          bool known = ::waitpid(std::exchange(self->pid_, 0), &status, 0) > 0;
          auto h = self->handlers_;
          self->release(false);
          End end{{}, WIFEXITED(status) ? WEXITSTATUS(status) : kSignal + WTERMSIG(status)};
          if (!known) end = {Error(Code::kInternal, "the program's exit code is lost"), 1};
          if (h && h->ended) h->ended(end);
        });
  }

  pid_t pid_;  // 0: it is reaped
  Descriptor text_, exit_;
  std::function<void(std::string_view)> on_line_;
  bool awaits_output_, text_has_ended_ = false;
  std::array<char, 4 << 10> piece_{};
  std::string line_;
};

}  // namespace

Result<std::unique_ptr<Stream>> start_program(boost::asio::io_context& loop,
                                              ProgramOptions options) {
  auto child = spawn_program(options);
  if (!child) return child.error();
  if (options.on_started) options.on_started(child->pid);
  auto program =
      std::make_shared<RunningProgram>(loop, *child, std::move(options.on_line), options.reads_all);
  program->read_text();
  return program->as_stream();
}

}  // namespace kubus::stream
