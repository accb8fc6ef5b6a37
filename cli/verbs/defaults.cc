#include "cli/command/on_machine.h"

namespace kubus::cli::verb_defaults {
namespace {

void declare(Options* options) {
  options->flag("adopt", "Turn them on, as `kubus up --restart` would");
}

}  // namespace

extern const Verb kVerb{
    .name = "defaults",
    .group = VerbGroup::kCluster,
    .summary = "List or adopt the defaults of new clusters that this one lacks",
    .usage = {"defaults [SETTING…] [--adopt]"},
    .details =
        "An upgrade changes no setting, so a cluster lacks the defaults of later releases. The "
        "list also has those that you have turned off. It covers the cluster and this machine's "
        "node.",
    .examples = {{"kubus defaults", "shows their effects"},
                 {"kubus defaults --adopt"},
                 {"kubus defaults --adopt exclusive-ports exclusive-hosts"}},
    .declare = declare,
    .run = on_machine<run_defaults>,
    .scope = VerbScope::kMachine,
};

}  // namespace kubus::cli::verb_defaults
