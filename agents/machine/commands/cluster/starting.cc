#include "agents/machine/commands/cluster/starting.h"

#include <unistd.h>

#include <csignal>
#include <cstdio>

#include "agents/machine/commands/cluster/readiness.h"
#include "agents/machine/commands/cluster/stale_copies.h"
#include "agents/machine/setup/container.h"
#include "agents/machine/setup/leftovers.h"
#include "agents/machine/setup/preflight.h"
#include "agents/machine/setup/system_checks.h"
#include "agents/machine/supervisor/background.h"
#include "agents/machine/supervisor/systemd.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"

namespace kubus::machine::commands {
namespace {

Status start_in_background(const ClusterConfig& config, const Layout& layout) {
  if (!controlled_service().empty()) {
    Status started = start_supervisor(layout);
    if (!started || config.node.empty()) return started;
    if (Status s = protect_pods(layout); !s)
      std::fprintf(stderr, "warning: a shutdown will kill the Pods: %s\n",
                   s.error().message.c_str());
    return {};
  }
  if (can_use_systemd()) {
    auto unit = start_service(layout);
    if (!unit) return unit.error();
    std::printf("  service    %s\n", unit->c_str());
    return {};
  }
  if (::geteuid() != 0 && exists("/run/systemd/system") &&
      own_variables().contains("XDG_SESSION_ID"))
    std::printf("  note       without root there is no service: a logout may end the cluster\n");
  return start_supervisor(layout);
}

void print_warnings(const ClusterConfig& config) {
  SystemFindings found = check_system(config);
  for (const auto* findings : {&found.obstacles, &found.warnings}) {
    for (const Finding& f : *findings)
      std::printf("  warning    %s\n             remedy: %s\n", f.what.c_str(), f.remedy.c_str());
  }
  std::fflush(stdout);
}

void mask_interruptions(int how) {
  sigset_t signals;
  sigemptyset(&signals);
  for (int number : {SIGINT, SIGHUP, SIGTERM}) sigaddset(&signals, number);
  ::sigprocmask(how, &signals, nullptr);
}

}  // namespace

HeldInterruptions::HeldInterruptions() {
  mask_interruptions(SIG_BLOCK);
}

HeldInterruptions::~HeldInterruptions() {
  mask_interruptions(SIG_UNBLOCK);
}

Status check_ready(const ClusterConfig& config, const Layout& layout) {
  std::vector<Finding> findings = check_container(config, layout);
  if (findings.empty()) {
    load_kernel_modules(config);
    if (!config.node.empty() && config.runtime_endpoint.empty()) delegate_cgroups();
    findings = check_machine(config, layout);
  }
  if (findings.empty()) return {};
  Error error(Code::kUnavailable, "this machine is not ready:");
  for (const Finding& f : findings) error.message += "\n  - " + f.what + "; remedy: " + f.remedy;
  return error;
}

Status start_prepared(const ClusterConfig& config, const Layout& layout, int seconds) {
  if (controlled_service().empty()) print_warnings(config);
  // A controller that was switched off left its haproxy running.
  if (!config.ingress) {
    if (Status s = stop_haproxy(layout); !s) return s;
  }
  if (Status s = fence_volumes_if_removed(layout, config); !s) return s;
  // The kubelet keeps trying, and runs the Pods that don't need the pool.
  if (Status s = pool::mount_pool(layout.kubelet()); !s)
    std::fprintf(stderr, "warning: %s\n", s.error().message.c_str());
  if (Status s = start_in_background(config, layout); !s) return s;
  return wait_until_ready(layout, config, seconds);
}

}  // namespace kubus::machine::commands
