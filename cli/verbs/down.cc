#include <cstdio>

#include "agents/machine/setup/leftovers.h"
#include "agents/machine/state/config.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/supervisor/stop_pods.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/supervisor/systemd.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_down {
namespace {

void declare(Options* options) {
  constexpr int64_t kDefaultSeconds = 120, kDay = 86'400;
  options->flag("force", "Kill the Pods at once, as a power cut would");
  options
      ->number("grace-period", "N",
               "Maximum seconds that a Pod gets to end, if its own grace period is longer",
               kDefaultSeconds)
      .range(0, kDay);
}

Status run(const Invocation& call) {
  prepare_own_process();
  Layout layout = layout_of(call.options.text("state"));
  auto config = read_config(layout);
  if (!config) return config.error();
  std::optional<StopRequest> request(layout.kubelet());
  if (!call.options.flag("force") && !is_trial(layout)) {
    if (Status s = stop_pods(layout, call.options.number("grace-period"), &*request); !s)
      std::fprintf(stderr, "warning: %s; the Pods are killed\n", s.error().message.c_str());
  }
  pid_t pid = lock_owner(layout.lock());
  if (pid != 0) {
    if (Status s = stop_supervisor(pid); !s) return s;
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

extern const Verb kVerb{
    .name = "down",
    .group = VerbGroup::kCluster,
    .summary = "Stop the cluster and its Pods; its data stays",
    .usage = {"down [options]"},
    .details =
        "All Pods get their preStop hooks, SIGTERM and their grace periods at the same time, while "
        "the cluster still runs. After the next `kubus up` their containers run again, whatever "
        "their restart policy.",
    .examples = {{"kubus down"}, {"kubus down --force"}, {"kubus down --state /srv/test"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_down
