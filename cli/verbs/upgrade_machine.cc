#include "agents/machine/daemons/daemons.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_upgrade_machine {

extern const Verb kVerb{
    .name = "upgrade-machine",
    .group = VerbGroup::kHidden,
    .summary = "Replace this machine's programs as `kubus upgrade` has requested",
    .usage = {"upgrade-machine --state DIR"},
    .run =
        [](const Invocation& call) {
          return upgrade_machine(layout_of(call.options.text("state")));
        },
};

}  // namespace kubus::cli::verb_upgrade_machine
