#include "agents/machine/commands/cluster/foreground.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "agents/machine/state/config.h"
#include "agents/machine/supervisor/supervisor.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine::commands {
namespace {

// The first process of a container, or the child of its init. podman and our image set the
// variable.
bool leads_container() {
  return ::getpid() == 1 || std::getenv("container") != nullptr;
}

// An `up` locks the directory while it replaces the supervisor.
bool has_supervisor_or_up(const Layout& layout) {
  if (lock_owner(layout.lock()) != 0) return true;
  int fd = ::open(layout.dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return false;
  bool found = ::flock(fd, LOCK_SH | LOCK_NB) != 0 || lock_owner(layout.lock()) != 0;
  ::close(fd);
  return found;
}

class Foreground {
 public:
  explicit Foreground(Layout layout) : layout_(std::move(layout)) {
    ::sigemptyset(&signals_);
    for (int number : {SIGCHLD, SIGTERM, SIGINT}) ::sigaddset(&signals_, number);
    struct sigaction hangup {};
    ::sigaction(SIGHUP, nullptr, &hangup);
    if (hangup.sa_handler != SIG_IGN) ::sigaddset(&signals_, SIGHUP);  // nohup ignores it
    ::sigprocmask(SIG_BLOCK, &signals_, nullptr);
    ::signal(SIGCHLD, SIG_DFL);
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  }

  // Like fork(). Ctrl-C reaches only this process, which decides what it means for the child.
  pid_t fork_step() {
    std::fflush(nullptr);
    step_ = ::fork();
    step_code_ = 1;
    if (step_ != 0) return step_;
    ::setsid();
    ::sigprocmask(SIG_UNBLOCK, &signals_, nullptr);
    return 0;
  }

  // Returns the child's exit code; nullopt: a signal has come first, and the child was ended.
  std::optional<int> await_step(int ending_signal) {
    bool interrupted = false;
    while (step_ > 0) {
      if (!await_event()) continue;
      interrupted = true;
      if (step_ > 0) ::kill(step_, ending_signal);
    }
    return interrupted ? std::nullopt : std::optional(step_code_);
  }

  // Blocks until the cluster is to stop. Returns an error if its supervisor has died.
  Status stay() {
    while (has_supervisor_or_up(layout_)) {
      if (await_event()) return {};
    }
    if (is_stopping(layout_.status())) return {};  // by `kubus down`
    return Error(Code::kUnavailable,
                 fmt::format("the supervisor has died; see {}/supervisor.log", layout_.logs()));
  }

  // Returns the exit code of `kubus down`.
  int stop() {
    if (!exists(layout_.config())) return 0;
    ::signal(SIGPIPE, SIG_IGN);  // a closed terminal also ends a reader such as `tee`
    std::printf("stopping; Ctrl-C kills the Pods at once\n");
    // These stay blocked: programs such as `timeout`, and closed terminals, send them twice.
    for (int number : {SIGTERM, SIGHUP}) ::sigdelset(&signals_, number);
    for (bool force = false;; force = true) {
      if (fork_step() == 0) {
        std::vector<std::string> down{program_, "down", "--state", layout_.dir};
        if (force) down.emplace_back("--force");
        std::fprintf(stderr, "error: %s\n", exec_program(down).message.c_str());
        ::_exit(1);
      }
      if (std::optional<int> code = await_step(SIGKILL)) return *code;
    }
  }

 private:
  // Waits for a signal or the next check, and reaps children. Returns true for a request to stop.
  bool await_event() {
    constexpr timespec kCheck{1, 0};
    int number = ::sigtimedwait(&signals_, nullptr, &kCheck), status = 0;
    for (pid_t pid = 0; (pid = ::waitpid(-1, &status, WNOHANG)) > 0;) {
      if (pid != step_) continue;
      step_ = 0;
      step_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 1;
    }
    return number == SIGTERM || number == SIGINT || number == SIGHUP;
  }

  Layout layout_;
  std::string program_ = find_program("kubus");  // an upgrade may delete this process's folder
  sigset_t signals_{};
  pid_t step_ = 0;  // the child that starts or stops the cluster
  int step_code_ = 0;
};

void announce(const Layout& layout) {
  auto config = read_config(layout);
  if (config && !config->joined() && leads_container()) {
    std::printf(
        "  For a published port, run this in the container. It prints a kubeconfig, whose token\n"
        "  also opens the dashboard at /ui/:\n"
        "  kubus user create me --role cluster-admin --server https://127.0.0.1:%d\n",
        config->api_port);
  }
  std::printf("running in the foreground until SIGTERM or SIGINT\n");
}

}  // namespace

Status start_and_stay(const Command& call, Status (*start)(const Command&)) {
  if (!call.options.flag("foreground")) return start(call);
  Layout layout = layout_of(call.options.text("state"));
  if (pid_t pid = lock_owner(layout.lock()); pid != 0) {
    return Error(Code::kConflict, fmt::format("the cluster is already run by process {}; stop it "
                                              "with `kubus down` before you use --foreground",
                                              pid));
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);  // a container's log is a pipe
  ::setenv("KUBUS_SERVICE", "off", 1);
  // For Pods with mountPropagation, as systemd does on a machine. It fails without privileges.
  if (leads_container()) ::mount(nullptr, "/", nullptr, MS_REC | MS_SHARED, nullptr);
  Foreground foreground(layout);
  pid_t child = foreground.fork_step();
  if (child < 0) return errno_error("fork");
  if (child == 0) return start(call);
  std::optional<int> started = foreground.await_step(SIGTERM);
  Status stayed;
  if (started == 0) {
    announce(layout);
    stayed = foreground.stay();
  } else {
    call.exit_code = started.value_or(0);
    // Nothing was started. A mistyped option must not end Pods that have outlived their supervisor.
    if (started && lock_owner(layout.lock()) == 0) return {};
  }
  int stopped = foreground.stop();
  if (call.exit_code == 0) call.exit_code = stopped;
  return stayed;
}

}  // namespace kubus::machine::commands
