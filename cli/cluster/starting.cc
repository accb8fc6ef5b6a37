#include "cli/cluster/starting.h"

#include "agents/machine/setup/leftovers.h"
#include "agents/machine/setup/preflight.h"
#include "agents/machine/supervisor/background.h"
#include "cli/cluster/readiness.h"

namespace kubus::cli {

Status check_ready(const ClusterConfig& config, const Layout& layout) {
  load_kernel_modules(config);
  std::vector<Finding> findings = check_machine(config, layout);
  if (findings.empty()) return {};
  Error error(Code::kUnavailable, "this machine is not ready:");
  for (const Finding& f : findings) error.message += "\n  - " + f.what + "; remedy: " + f.remedy;
  return error;
}

Status start_prepared(const ClusterConfig& config, const Layout& layout, int seconds) {
  // A controller that was switched off left its haproxy running.
  if (!config.ingress) {
    if (Status s = stop_haproxy(layout); !s) return s;
  }
  if (Status s = start_supervisor(layout); !s) return s;
  return wait_until_ready(layout, config, seconds);
}

}  // namespace kubus::cli
