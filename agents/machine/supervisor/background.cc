#include "agents/machine/supervisor/background.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>

#include "agents/machine/supervisor/environment.h"
#include "agents/machine/supervisor/log_file.h"
#include "agents/machine/supervisor/systemd.h"
#include "agents/machine/supervisor/title.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine {
namespace {

constexpr std::string_view kStarted = "started";

[[noreturn]] void become_supervisor(const Layout& layout, const std::string& log, int report,
                                    const Variables& variables) {
  ::setsid();
  if (::fork() != 0) ::_exit(0);
  std::string program = find_program("kubus-components");
  reset_process(variables);
  set_oom_score(oom_score_of("supervisor"));
  reserve_title();
  print_to(log);
  int in = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  ::dup2(in, STDIN_FILENO);
  ::execl(program.c_str(), "kubus", "supervise", "--state", layout.dir.c_str(), "--report",
          std::to_string(report).c_str(), nullptr);
  ::_exit(127);
}

std::string read_to_end(int fd) {
  std::string out;
  char buffer[512];
  for (ssize_t n = 0; (n = ::read(fd, buffer, sizeof buffer)) > 0 || (n < 0 && errno == EINTR);) {
    if (n > 0) out.append(buffer, static_cast<size_t>(n));
  }
  return out;
}

}  // namespace

Status start_supervisor(const Layout& layout) {
  std::string log = layout.logs() + "/supervisor.log";
  Variables variables =
      controlled_service().empty() ? without_login(own_variables()) : service_variables(layout);
  int report[2];
  if (::pipe(report) != 0) return Error(Code::kInternal, std::string("pipe: ") + strerror(errno));
  pid_t pid = ::fork();
  if (pid == 0) {
    ::close(report[0]);
    become_supervisor(layout, log, report[1], variables);
  }
  ::close(report[1]);
  std::string text = pid < 0 ? std::string("fork: ") + strerror(errno) : read_to_end(report[0]);
  ::close(report[0]);
  if (pid > 0) ::waitpid(pid, nullptr, 0);
  if (text == kStarted) return {};
  return Error(Code::kInternal, text.empty() ? "the supervisor ended at once; see " + log : text);
}

void report_start(int pipe, const Status& result) {
  if (pipe == 0) return;
  std::string_view text = result ? kStarted : std::string_view(result.error().message);
  [[maybe_unused]] ssize_t written = ::write(pipe, text.data(), text.size());
  ::close(pipe);
}

}  // namespace kubus::machine
