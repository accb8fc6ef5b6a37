#include "cli/objects/changes.h"

namespace kubus::cli::verb_annotate {

extern const Verb kVerb{
    .name = "annotate",
    .group = VerbGroup::kObjects,
    .summary = "Set and remove annotations",
    .usage = {"annotate KIND NAME… KEY=VALUE… KEY-…", "annotate KIND/NAME… KEY=VALUE… KEY-…"},
    .examples = {{"kubus annotate deployment/web owner=shop"},
                 {"kubus annotate pods --all note-", "removes the annotation"}},
    .declare = add_metadata_options,
    .run = [](const Invocation& call) { return change_metadata(call, "annotations", "annotated"); },
};

}  // namespace kubus::cli::verb_annotate
