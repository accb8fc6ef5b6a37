#include "agents/proxy/iptables/iptables.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

#include "agents/proxy/iptables/frame.h"
#include "agents/proxy/refused/dry_run.h"
#include "services/common/host/os/programs.h"

namespace kubus::proxy {
namespace {

constexpr bus::Duration kCheckInterval = std::chrono::seconds(10);
constexpr const char* kLane = "iptables";
constexpr size_t kMaxErrorBytes = 600;

Result<std::string> run_iptables(std::vector<std::string> argv) {
  auto ended = run_program(argv);
  if (!ended) return ended.error();
  if (ended->succeeded()) return std::move(ended->output);
  return Error(Code::kInvalid, argv[0] + ": " + ended->output.substr(0, kMaxErrorBytes));
}

// Replaces all chains of that name.
Status replace(const std::string& name, const std::string& whole) {
  auto saved = run_iptables({"iptables-save"});
  if (!saved) return saved.error();
  std::string script = replacement(chain_prefix(name), *saved, whole);
  return script.empty() ? Status() : Iptables::restore("iptables", script);
}

}  // namespace

Iptables::Iptables(const bus::Ports& ports, std::string name)
    : workers_(ports.workers), clock_(ports.clock), name_(std::move(name)) {}

void Iptables::apply(std::string commands, std::function<void(Status)> done) {
  auto result = std::make_shared<Status>();
  workers_.run(
      kLane,
      [result, name = name_, commands = std::move(commands)] { *result = run(name, commands); },
      lifetime_.bind([this, result, done = std::move(done)] {
        if (*result && !check_) check_later();
        done(*result);
      }));
}

// The option --test of iptables-legacy doesn't ask the kernel.
void Iptables::check(std::string commands, std::function<void(Status)> done) {
  run_in_scratch_network(workers_, std::bind_front(&Iptables::run, name_, std::move(commands)),
                         std::move(done));
}

void Iptables::on_foreign_change(std::function<void()> handler) {
  on_foreign_change_ = std::move(handler);
}

void Iptables::check_later() {
  check_ = clock_.after(kCheckInterval, [this] {
    auto intact = std::make_shared<bool>();
    workers_.run(
        kLane, [name = name_, intact] { *intact = present(name); }, lifetime_.bind([this, intact] {
          check_later();
          if (!*intact && on_foreign_change_) on_foreign_change_();
        }));
  });
}

Status Iptables::restore(const std::string& program, const std::string& script) {
  int fd = ::memfd_create("rules", MFD_CLOEXEC);
  size_t written = 0;
  for (ssize_t n = 1; written < script.size() && n > 0; written += static_cast<size_t>(n))
    n = std::max<ssize_t>(::write(fd, script.data() + written, script.size() - written), 0);
  Status out = Error(Code::kInternal, "no memory for the rules of iptables");
  if (written == script.size()) {
    std::string path = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(fd);
    // Other programs that change rules hold a lock: wait for it.
    auto output = run_iptables({program + "-restore", "--wait", "10", "--noflush", path});
    out = output ? Status() : Status(output.error());
  }
  ::close(fd);
  return out;
}

Result<std::string> Iptables::save_filter(const std::string& program) {
  return run_iptables({program + "-save", "-t", "filter"});
}

Status Iptables::run(const std::string& name, const std::string& commands) {
  return commands.starts_with(kWhole) ? replace(name, commands) : restore("iptables", commands);
}

Status Iptables::remove(const std::string& name) {
  Status s = replace(name, "");
  return !s && s.error().code == Code::kUnavailable ? Status() : s;  // nobody has iptables here
}

bool Iptables::present(const std::string& name) {
  return bool(restore("iptables", link_check(chain_prefix(name))));
}

}  // namespace kubus::proxy
