#include "agents/machine/daemons/daemons.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_keep_pulls {

extern const Verb kVerb{
    .name = "keep-pulls",
    .group = VerbGroup::kHidden,
    .summary = "Connect a trial's containerd to registries (a component of the cluster)",
    .usage = {"keep-pulls --state DIR"},
    .run = [](const Invocation& call) { return keep_pulls(layout_of(call.options.text("state"))); },
};

}  // namespace kubus::cli::verb_keep_pulls
