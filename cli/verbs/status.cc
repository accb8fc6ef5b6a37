#include "cli/command/on_machine.h"

namespace kubus::cli::verb_status {

extern const Verb kVerb{
    .name = "status",
    .group = VerbGroup::kCluster,
    .summary = "Show the components, addresses and history of the cluster",
    .usage = {"status"},
    .examples = {{"kubus status"}},
    .run = on_machine<run_status>,
};

}  // namespace kubus::cli::verb_status
