#include "agents/machine/daemons/daemons.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_keep_backups {

extern const Verb kVerb{
    .name = "keep-backups",
    .group = VerbGroup::kHidden,
    .summary = "Save the scheduled backups (a component of the cluster)",
    .usage = {"keep-backups --state DIR"},
    .run =
        [](const Invocation& call) { return keep_backups(layout_of(call.options.text("state"))); },
};

}  // namespace kubus::cli::verb_keep_backups
