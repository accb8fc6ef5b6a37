#include "cli/objects/changes.h"

namespace kubus::cli::verb_cordon {

extern const Verb kVerb{
    .name = "cordon",
    .group = VerbGroup::kNodes,
    .summary = "Mark nodes unschedulable",
    .usage = {"cordon NODE…", "cordon -l SELECTOR", "cordon --all"},
    .examples = {{"kubus cordon n1"}, {"kubus cordon -l rack=7"}},
    .declare = add_node_options,
    .run = [](const Invocation& call) { return run_cordon(call, true); },
};

}  // namespace kubus::cli::verb_cordon
