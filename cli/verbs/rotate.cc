#include "cli/command/on_machine.h"

namespace kubus::cli::verb_rotate {
namespace {

void declare(Options* options) {
  options->flag("yes", "Drop it; without this, only list what would break");
  options->flag("now", "Don't wait a minute for Pods to read their new tokens");
  add_timeout_option(options, "1m");
}

}  // namespace

extern const Verb kVerb{
    .name = "rotate",
    .group = VerbGroup::kCluster,
    .summary = "Replace the CA or the key of service accounts, while the cluster runs",
    .usage = {"rotate", "rotate ca|service-account-key",
              "rotate drop-old ca|service-account-key [--yes] [--now]"},
    .details =
        "Run it on any machine of the control plane. The old key stays accepted until `drop-old`, "
        "which first lists what would break. After an interruption, run the same command again. "
        "Without arguments it shows the hashes of the keys, and the rotations that are under way. "
        "`--timeout` applies to each step.",
    .examples = {{"kubus rotate ca"},
                 {"kubus rotate drop-old ca", "lists what would break"},
                 {"kubus rotate drop-old ca --yes"},
                 {"kubus rotate service-account-key"}},
    .declare = declare,
    .run = on_machine<run_rotate>,
    .subcommands = {{"drop-old", "Stop accepting the old CA or key", "yes now"}},
    .shared_options = "timeout",
};

}  // namespace kubus::cli::verb_rotate
