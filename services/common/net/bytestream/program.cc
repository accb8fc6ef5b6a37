#include "services/common/net/bytestream/program.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/write.hpp>
#include <csignal>
#include <cstring>

#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::stream {
namespace {

using Descriptor = boost::asio::posix::stream_descriptor;

// The descriptors of a started child, as its parent has them.
struct Spawned {
  pid_t pid = 0;
  int socket = -1, text = -1, exit = -1;
};

// Calls only functions that are safe between fork and exec in a process with threads.
[[noreturn]] void become_program(const ProgramOptions& options, char* const* argv,
                                 char* const* environment, int socket, int text) {
  constexpr int kThird = 3, kCannotStart = 127;
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::signal(SIGPIPE, SIG_DFL);
  ::setsid();
  // An unprivileged process can't go below the score that it was given, and keeps that.
  (void)write_all(::open("/proc/self/oom_score_adj", O_WRONLY), "0");
  socket = ::fcntl(socket, F_DUPFD, kThird + 1);
  ::dup2(text, STDERR_FILENO);
  ::dup2(options.third_descriptor ? ::open("/dev/null", O_RDONLY) : socket, STDIN_FILENO);
  ::dup2(options.third_descriptor ? STDERR_FILENO : socket, STDOUT_FILENO);
  ::dup2(socket, kThird);
  ::closefrom(options.third_descriptor ? kThird + 1 : kThird);
  if (::chdir(options.directory.c_str()) == 0) ::execve(argv[0], argv, environment);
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

// Lives as long as its Stream, or until the child is reaped.
class RunningProgram : public std::enable_shared_from_this<RunningProgram> {
 public:
  RunningProgram(boost::asio::io_context& loop, const Spawned& child,
                 std::function<void(std::string_view)> on_line)
      : pid_(child.pid),
        socket_(loop, child.socket),
        text_(loop, child.text),
        exit_(loop, child.exit),
        on_line_(std::move(on_line)) {}

  void listen(Stream::Handlers handlers) {
    handlers_ = std::make_shared<Stream::Handlers>(std::move(handlers));
    read();
  }

  // The exit is awaited only after the last line.
  void read_text() {
    text_.async_read_some(boost::asio::buffer(piece_),
                          [self = shared_from_this()](boost::system::error_code code, size_t n) {
                            self->on_text(code ? "\n" : std::string_view(self->piece_.data(), n));
                            code ? self->await_exit() : self->read_text();
                          });
  }

  void write(std::string_view bytes) {
    if (finishing_) return;
    waiting_.append(bytes);
    pump();
  }

  void finish() {
    finishing_ = true;
    pump();
  }

  size_t queued() const { return waiting_.size() + sending_.size(); }

  void consumed(size_t bytes) {
    unconsumed_ -= std::min(bytes, unconsumed_);
    read();
  }

  void release() {
    handlers_.reset();
    on_line_ = nullptr;
    finishing_ = true;
    if (pid_ != 0) ::kill(pid_, SIGKILL);
    boost::system::error_code ignored;
    socket_.close(ignored);
    text_.close(ignored);
  }

 private:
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
    exit_.async_wait(Descriptor::wait_read, [self = shared_from_this()](boost::system::error_code) {
      constexpr int kSignal = 128;
      int status = 0;
      bool known = ::waitpid(std::exchange(self->pid_, 0), &status, 0) > 0;
      auto h = self->handlers_;
      self->release();
      End end{{}, WIFEXITED(status) ? WEXITSTATUS(status) : kSignal + WTERMSIG(status)};
      if (!known) end = {Error(Code::kInternal, "the program's exit code is lost"), 1};
      if (h && h->ended) h->ended(end);
    });
  }

  void read() {
    if (!handlers_ || unconsumed_ >= kRoomBytes || std::exchange(reading_, true)) return;
    socket_.async_read_some(boost::asio::buffer(received_),
                            [self = shared_from_this()](boost::system::error_code code, size_t n) {
                              if (!code) self->on_read(n);
                            });
  }

  void on_read(size_t n) {
    unconsumed_ += n;
    if (auto h = handlers_; h && h->data) h->data(Channel::kOut, {received_.data(), n});
    reading_ = false;  // not before: the buffer was in use
    read();
  }

  void pump() {
    if (!sending_.empty() || !socket_.is_open()) return;
    if (waiting_.empty()) {
      if (finishing_) ::shutdown(socket_.native_handle(), SHUT_WR);
      return;
    }
    sending_.swap(waiting_);
    boost::asio::async_write(socket_, boost::asio::buffer(sending_),
                             [self = shared_from_this()](boost::system::error_code code, size_t) {
                               self->on_sent(code);
                             });
  }

  void on_sent(boost::system::error_code code) {
    bool was_full = queued() >= kRoomBytes;
    sending_.clear();
    if (code) {
      waiting_.clear();
      finishing_ = true;
    }
    pump();
    if (auto h = handlers_; was_full && queued() < kRoomBytes && h && h->room) h->room();
  }

  pid_t pid_;  // 0: it is reaped
  Descriptor socket_, text_, exit_;
  std::function<void(std::string_view)> on_line_;
  std::shared_ptr<Stream::Handlers> handlers_;
  std::array<char, 64 << 10> received_{};
  std::array<char, 4 << 10> piece_{};
  std::string waiting_, sending_, line_;
  size_t unconsumed_ = 0;
  bool reading_ = false, finishing_ = false;
};

class ProgramStream final : public Stream {
 public:
  explicit ProgramStream(std::shared_ptr<RunningProgram> program) : program_(std::move(program)) {}
  ~ProgramStream() override { program_->release(); }
  void listen(Handlers handlers) override { program_->listen(std::move(handlers)); }
  void open() override {}
  void write(Channel, std::string_view bytes) override { program_->write(bytes); }
  void close(Channel channel) override {
    if (channel == Channel::kIn) program_->finish();
  }
  size_t queued() const override { return program_->queued(); }
  void consumed(size_t bytes) override { program_->consumed(bytes); }
  void end(End) override { program_->release(); }

 private:
  std::shared_ptr<RunningProgram> program_;
};

}  // namespace

Result<std::unique_ptr<Stream>> start_program(boost::asio::io_context& loop,
                                              ProgramOptions options) {
  auto child = spawn_program(options);
  if (!child) return child.error();
  auto program = std::make_shared<RunningProgram>(loop, *child, std::move(options.on_line));
  program->read_text();
  return std::unique_ptr<Stream>(std::make_unique<ProgramStream>(std::move(program)));
}

}  // namespace kubus::stream
