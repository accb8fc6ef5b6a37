#include <cstdio>

#include "agents/machine/setup/leftovers.h"
#include "agents/machine/state/config.h"
#include "agents/machine/supervisor/supervisor.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_down {
namespace {

Status run(const Invocation& call) {
  Layout layout = layout_of(call.options.text("state"));
  auto config = read_config(layout);
  if (!config) return config.error();
  pid_t pid = lock_owner(layout.lock());
  if (pid != 0) {
    if (Status s = stop_supervisor(pid); !s) return s;
  }
  if (Status s = stop_node(*config, layout); !s) return s;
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
    .usage = {"down"},
    .examples = {{"kubus down"}, {"kubus down --state /srv/test"}},
    .run = run,
};

}  // namespace kubus::cli::verb_down
