#include "agents/machine/daemons/daemons.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_keep_machine {

extern const Verb kVerb{
    .name = "keep-machine",
    .group = VerbGroup::kHidden,
    .summary = "Keep a machine's certificate and bus servers current, and start its upgrades",
    .usage = {"keep-machine --state DIR"},
    .run =
        [](const Invocation& call) { return keep_machine(layout_of(call.options.text("state"))); },
};

}  // namespace kubus::cli::verb_keep_machine
