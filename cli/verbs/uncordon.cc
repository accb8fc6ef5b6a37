#include "cli/objects/changes.h"

namespace kubus::cli::verb_uncordon {

extern const Verb kVerb{
    .name = "uncordon",
    .group = VerbGroup::kNodes,
    .summary = "Mark nodes schedulable",
    .usage = {"uncordon NODE…", "uncordon -l SELECTOR", "uncordon --all"},
    .examples = {{"kubus uncordon n1"}, {"kubus uncordon --all"}},
    .declare = add_node_options,
    .run = [](const Invocation& call) { return run_cordon(call, false); },
};

}  // namespace kubus::cli::verb_uncordon
