#include "agents/machine/daemons/daemons.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_keep_member {

extern const Verb kVerb{
    .name = "keep-member",
    .group = VerbGroup::kHidden,
    .summary = "Connect this machine with the others of its control plane (a component)",
    .usage = {"keep-member --state DIR"},
    .run =
        [](const Invocation& call) { return keep_member(layout_of(call.options.text("state"))); },
};

}  // namespace kubus::cli::verb_keep_member
