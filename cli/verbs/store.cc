#include "cli/command/on_machine.h"

namespace kubus::cli::verb_store {

extern const Verb kVerb{
    .name = "store",
    .group = VerbGroup::kCluster,
    .summary = "Check the consistency of the store's files",
    .usage = {"store check"},
    .details =
        "Works while the cluster runs and while it is down. Reports the first inconsistency.",
    .examples = {{"kubus store check"}},
    .run = on_machine<run_store>,
};

}  // namespace kubus::cli::verb_store
