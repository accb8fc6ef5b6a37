#include "agents/machine/supervisor/environment.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <vector>

#include "schemas/lib/base/strings.h"

namespace kubus::machine {
namespace {

constexpr const char* kSystemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
// Patterns of names. The last line is for libraries, sanitizers and faketime.
constexpr const char* kKeptVariables =
    "PATH,HOME,TZDIR,KUBUS_*,*_proxy,*_PROXY,SSL_CERT_*,RCLONE_*,AWS_*,XDG_CONFIG_HOME,"
    "LD_*,*SAN_*,FAKETIME*,NO_FAKE_STAT";

void set_limit(int resource, rlim_t value) {
  rlimit limit{};
  if (::getrlimit(resource, &limit) != 0) return;
  rlimit wanted{value, std::max(value, limit.rlim_max)};
  if (::setrlimit(resource, &wanted) == 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(resource, &limit);
}

void reset_limits() {
  constexpr rlim_t kFiles = 524288, kEightMib = 8 << 20;  // as systemd's
  set_limit(RLIMIT_NOFILE, kFiles);
  set_limit(RLIMIT_STACK, kEightMib);
  set_limit(RLIMIT_MEMLOCK, kEightMib);
  set_limit(RLIMIT_CORE, 0);
  for (int resource : {RLIMIT_NPROC, RLIMIT_FSIZE, RLIMIT_CPU, RLIMIT_AS, RLIMIT_DATA})
    set_limit(resource, RLIM_INFINITY);
}

}  // namespace

Variables own_variables() {
  Variables out;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    std::string_view text = *entry;
    size_t equals = text.find('=');
    if (equals != std::string_view::npos)
      out.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return out;
}

Variables without_login(const Variables& all) {
  std::string patterns = kKeptVariables;
  if (auto more = all.find("KUBUS_KEEP_ENV"); more != all.end())
    patterns.append(",").append(more->second);
  Variables out;
  for (const std::string& pattern : split(patterns, ',')) {
    for (const auto& variable : all) {
      if (::fnmatch(pattern.c_str(), variable.first.c_str(), 0) == 0) out.insert(variable);
    }
  }
  return out;
}

Variables without_invocation(Variables all) {
  for (const char* name : {"NOTIFY_SOCKET", "INVOCATION_ID", "JOURNAL_STREAM", "SYSTEMD_EXEC_PID",
                           "PIDFILE", "XDG_RUNTIME_DIR", "MEMORY_PRESSURE_WATCH"})
    all.erase(name);
  return all;
}

std::string complete_path(const std::string& path) {
  std::string out;
  std::vector<std::string> seen;
  for (const std::string& directory : split(path + ":" + kSystemPath, ':')) {
    if (!directory.starts_with('/') || std::ranges::count(seen, directory) > 0) continue;
    seen.push_back(directory);
    out.append(out.empty() ? "" : ":").append(directory);
  }
  return out;
}

void prepare_own_process() {
  ::umask(022);
  ::setenv("PATH", complete_path(own_variables()["PATH"]).c_str(), 1);
}

void reset_process(const Variables& variables) {
  ::clearenv();
  for (const auto& [name, value] : variables) ::setenv(name.c_str(), value.c_str(), 1);
  prepare_own_process();
  [[maybe_unused]] int changed = ::chdir("/");
  // nohup and shells ignore some, and exec keeps that.
  for (int number = 1; number < NSIG; ++number) ::signal(number, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  reset_limits();
}

// containerd gives no container a lower score than its own, so it must be below them all.
int oom_score_of(std::string_view component) {
  constexpr int kLast = -999, kBeforeGuaranteedPods = -900;
  for (std::string_view name : {"supervisor", "store", "nats-server", "nats-nodes", "nats-tickets",
                                "containerd", "kubelet"}) {
    if (component == name) return kLast;
  }
  return component.ends_with("backups") || component == "hollow" ? 0 : kBeforeGuaranteedPods;
}

void set_oom_score(int score) {
  int fd = ::open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
  if (fd < 0) return;
  if (::dprintf(fd, "%d", score) < 0) ::dprintf(fd, "0");
  ::close(fd);
}

}  // namespace kubus::machine
