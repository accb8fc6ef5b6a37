#include <csignal>
#include <cstdio>
#include <ctime>

#include "agents/machine/interface/commands.h"
#include "agents/machine/setup/leftovers.h"
#include "agents/machine/state/config.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/supervisor/stop_pods.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/supervisor/systemd.h"
#include "services/common/host/node/pool/standby_records.h"

namespace kubus::machine::commands {
namespace verb_down {
namespace {

// Only machines of the control plane know the setting. The controllers answer for the others.
// Claims with an automatic failover switch without the setting.
bool may_move_pods(const ClusterConfig& c, const Layout& layout) {
  bool has_own_pods = !c.node.empty() && c.runtime_endpoint.empty();
  bool has_work = c.move_pods_at_shutdown || pool::has_automatic_source(layout.kubelet());
  return has_own_pods && (c.joined() || (c.nodes_port != 0 && has_work));
}

// No failure keeps the machine from stopping.
void stop_gracefully(const Command& call, const ClusterConfig& config, const Layout& layout,
                     StopRequest* request) {
  int64_t seconds = call.options.number("move-timeout");
  if (seconds > 0 && may_move_pods(config, layout) && lock_owner(layout.lock()) != 0) {
    if (Status s = move_pods(layout, seconds, request); !s)
      std::fprintf(stderr, "warning: %s\n", s.error().message.c_str());
  }
  if (config.joined() || config.nodes_port != 0) {
    if (Status s = leave_ingress(layout); !s)
      std::fprintf(stderr, "warning: %s\n", s.error().message.c_str());
  }
  if (Status s = stop_pods(layout, call.options.number("grace-period"), request); !s)
    std::fprintf(stderr, "warning: %s; the Pods are killed\n", s.error().message.c_str());
}

Status run(const Command& call) {
  prepare_own_process();
  Layout layout = layout_of(call.options.text("state"));
  auto config = read_config(layout);
  if (!config) return config.error();
  std::optional<StopRequest> request(layout.kubelet());
  if (!call.options.flag("force") && !is_trial(layout))
    stop_gracefully(call, *config, layout, &*request);
  // Until here the kubelet starts the Pods again after an interruption. From here on nothing would.
  for (int number : {SIGINT, SIGHUP}) std::signal(number, SIG_IGN);
  pid_t pid = lock_owner(layout.lock());
  if (pid != 0) {
    if (Status s = stop_supervisor(pid); !s) return s;
    note_shutdown(layout.kubelet(), std::time(nullptr));
  }
  Status services = stop_services(layout);
  Status node = stop_node(*config, layout);
  request.reset();  // at a shutdown, the protection runs a `down` that waits for it
  end_protection(layout);
  if (!node) return node;
  if (!services) return services;
  if (is_trial(layout)) {
    std::printf("the trial has ended; delete %s, which has a copy of the data and of the keys\n",
                layout.dir.c_str());
    return {};
  }
  std::printf(pid ? "stopped; `kubus up` starts it again with all its data\n"
                  : "was not running\n");
  if (!config->node.empty() && !config->runtime_endpoint.empty())
    std::printf("containers in the runtime at %s keep running\n", config->runtime_endpoint.c_str());
  return {};
}

}  // namespace
}  // namespace verb_down

Status run_down(const Command& call) {
  return verb_down::run(call);
}

}  // namespace kubus::machine::commands
