#include "cli/command/on_machine.h"

namespace kubus::cli::verb_down {
namespace {

void declare(Options* options) {
  constexpr int64_t kDefaultSeconds = 120, kMoveSeconds = 60, kDay = 86'400;
  options->flag("force", "Kill the Pods at once, as a power cut would");
  options
      ->number("grace-period", "N",
               "Maximum seconds that a Pod gets to end, if its own grace period is longer",
               kDefaultSeconds)
      .range(0, kDay);
  options
      ->number("move-timeout", "N",
               "Maximum seconds to wait for Pods and claims to move; 0: don't move them",
               kMoveSeconds)
      .range(0, kDay);
}

}  // namespace

extern const Verb kVerb{
    .name = "down",
    .group = VerbGroup::kCluster,
    .summary = "Stop the cluster and its Pods; its data stays",
    .usage = {"down [options]"},
    .details =
        "Claims with an automatic failover first switch to their standbys. "
        "With the setting --move-pods-at-shutdown, Pods that may run twice first get ready on "
        "other nodes. The other Pods get their preStop hooks, SIGTERM and their grace periods, "
        "critical ones last, while "
        "the cluster still runs. After the next `kubus up` their containers run again, whatever "
        "their restart policy.",
    .examples = {{"kubus down"}, {"kubus down --force"}, {"kubus down --state /srv/test"}},
    .declare = declare,
    .run = on_machine<run_down>,
};

}  // namespace kubus::cli::verb_down
