#include "cli/objects/changes.h"

namespace kubus::cli::verb_label {

extern const Verb kVerb{
    .name = "label",
    .group = VerbGroup::kObjects,
    .summary = "Set and remove labels",
    .usage = {"label KIND NAME… KEY=VALUE… KEY-…", "label KIND/NAME… KEY=VALUE… KEY-…"},
    .examples = {{"kubus label node n1 rack=7"},
                 {"kubus label pod/web tier=front --overwrite"},
                 {"kubus label pods -l app=web canary-", "removes the label"}},
    .declare = add_metadata_options,
    .run = [](const Invocation& call) { return change_metadata(call, "labels", "labeled"); },
};

}  // namespace kubus::cli::verb_label
