#include "cli/command/on_machine.h"

namespace kubus::cli::verb_range {

extern const Verb kVerb{
    .name = "range",
    .group = VerbGroup::kNodes,
    .summary = "List or add address ranges for Pods",
    .usage = {"range list", "range add CIDR…"},
    .details = "Each node needs a /24, and with dual stack also a /64.",
    .examples = {{"kubus range list"}, {"kubus range add 10.128.0.0/11", "for 8,192 more nodes"}},
    .run = on_machine<run_range>,
    .scope = VerbScope::kMachine,
    .subcommands = {{"list", "List the ranges"},
                    {"add", "Add ranges", "",
                     "Nodes that wait for a range get one at once, and Pods keep running. A range "
                     "can't be removed again."}},
};

}  // namespace kubus::cli::verb_range
