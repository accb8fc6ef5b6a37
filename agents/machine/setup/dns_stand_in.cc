#include "agents/machine/setup/dns_stand_in.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <csignal>
#include <optional>

#include "agents/machine/setup/components.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pod_network/dns_ports.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine {
namespace {

constexpr const char* kStandInOption = "--stand-in-for";

struct StandIn {
  pid_t pid = 0;
  pid_t agent = 0;  // whose sockets it has copied
};

// The file outlasts a crash, after which another process may have that id.
std::optional<StandIn> find_stand_in(const Layout& layout) {
  const auto pid =
      leading_integer<pid_t>(read_or_empty(layout.dns() + pod_network::kDnsStandInFile));
  const auto words = split(read_or_empty(fmt::format("/proc/{}/cmdline", pid)), '\0');
  const auto option = std::ranges::find(words, kStandInOption);
  if (words.end() - option < 2 || std::ranges::count(words, layout.dns()) == 0) return std::nullopt;
  return StandIn{pid, leading_integer<pid_t>(option[1])};
}

void await_end_of_stand_in(const Layout& layout, int limit_ms) {
  constexpr int kPauseMs = 10;
  for (int waited = 0; waited < limit_ms && find_stand_in(layout); waited += kPauseMs)
    ::poll(nullptr, 0, kPauseMs);
}

// The caller may have threads. Its signal mask and its claims of ports must not pass on.
[[noreturn]] void become_stand_in(char* const* argv, const char* log, int output) {
  ::setsid();
  if (::fork() != 0) ::_exit(0);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
  ::dup2(::open(log, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, kSecretMode), STDERR_FILENO);
  ::close_range(STDERR_FILENO + 1, UINT_MAX, 0);
  if (::chdir("/") == 0) ::execv(argv[0], argv);
  ::_exit(127);
}

// Returns when the process has printed something, or has ended. It does one within ten seconds.
void run_stand_in(const std::vector<std::string>& argv, const std::string& log) {
  const std::vector<char*> arguments = argument_pointers(argv);
  int output[2];
  if (::pipe2(output, O_CLOEXEC) != 0) return;
  const pid_t child = ::fork();
  if (child == 0) become_stand_in(arguments.data(), log.c_str(), output[1]);
  ::close(output[1]);
  pollfd report{output[0], POLLIN, 0};
  ::poll(&report, 1, -1);
  ::close(output[0]);
  if (child > 0) ::waitpid(child, nullptr, 0);
}

}  // namespace

void start_dns_stand_in(const Layout& layout) {
  constexpr int kTakeoverMs = 3000;
  const auto config = read_config(layout);
  const std::vector<ChildState> children = read_children(layout.status());
  const auto agent = std::ranges::find(children, std::string("dns"), &ChildState::name);
  if (!config || agent == children.end() || agent->pid == 0) return;
  // An agent that has just started is about to end the stand-in of the agent before it.
  if (auto earlier = find_stand_in(layout); earlier && earlier->agent != agent->pid)
    await_end_of_stand_in(layout, kTakeoverMs);
  if (find_stand_in(layout)) return;
  std::vector<std::string> argv = dns_of(*config, layout).argv;
  std::erase(argv, "--serve-metrics");
  argv.insert(argv.end(), {kStandInOption, std::to_string(agent->pid)});
  run_stand_in(argv, layout.logs() + "/dns-stand-in.log");
}

void await_dns_successor(const Layout& layout) {
  constexpr int kLimitMs = 20'000;
  await_end_of_stand_in(layout, kLimitMs);
}

Status stop_dns_stand_in(const Layout& layout) {
  const auto running = find_stand_in(layout);
  ::unlink((layout.dns() + pod_network::kDnsStandInFile).c_str());
  return running ? stop_supervisor(running->pid) : Status();
}

}  // namespace kubus::machine
