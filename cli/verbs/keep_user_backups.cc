#include "agents/machine/daemons/daemons.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_keep_user_backups {

extern const Verb kVerb{
    .name = "keep-user-backups",
    .group = VerbGroup::kHidden,
    .summary = "Save and read backups for users (a component of the cluster)",
    .usage = {"keep-user-backups --state DIR [ORDER]"},
    .run =
        [](const Invocation& call) {
          const Layout layout = layout_of(call.options.text("state"));
          if (call.words.empty()) return keep_user_backups(layout);
          return serve_user_order(layout, call.words[0]);
        },
};

}  // namespace kubus::cli::verb_keep_user_backups
