#include "agents/machine/daemons/daemons.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_keep_users {

extern const Verb kVerb{
    .name = "keep-users",
    .group = VerbGroup::kHidden,
    .summary = "Configure the external users of the bus server (a component of the cluster)",
    .usage = {"keep-users --state DIR"},
    .run = [](const Invocation& call) { return keep_users(layout_of(call.options.text("state"))); },
};

}  // namespace kubus::cli::verb_keep_users
