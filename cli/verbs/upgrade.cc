#include "cli/command/on_machine.h"

namespace kubus::cli::verb_upgrade {
namespace {

void declare(Options* options) {
  options->flag("dry-run", "Only show which machines run other programs");
  options
      ->number("port", "PORT", "Port from which the other machines fetch the programs",
               usual_programs_port())
      .range(0, UINT16_MAX);
  add_timeout_option(options, "5m");
}

}  // namespace

extern const Verb kVerb{
    .name = "upgrade",
    .group = VerbGroup::kCluster,
    .summary = "Bring all machines to the programs that are installed on this one",
    .usage = {"upgrade [NODE…] [options]"},
    .details =
        "Restarts this machine if it runs other programs, then replaces those of the control "
        "plane's other machines and of the named "
        "nodes, or of all, one machine at a time. Containers keep running. It stops at the first "
        "machine that fails; run it again to continue. `--timeout` applies to each node.",
    .examples = {{"kubus upgrade --dry-run"},
                 {"kubus upgrade n2", "the control plane and one node"},
                 {"kubus upgrade"}},
    .declare = declare,
    .run = on_machine<run_upgrade>,
};

}  // namespace kubus::cli::verb_upgrade
