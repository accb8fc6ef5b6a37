#include <iostream>

#include "cli/command/verb.h"
#include "schemas/lib/options/program.h"

namespace kubus::cli::verb_version {

extern const Verb kVerb{
    .name = "version",
    .group = VerbGroup::kCluster,
    .summary = "Print the version of this program",
    .usage = {"version"},
    .examples = {{"kubus version"}},
    .declare = [](Options* options) { options->flag("client", "No effect; kubectl has it"); },
    .run = [](const Invocation& /*call*/) -> Status {
      std::cout << "kubus " << version() << "\n";
      return {};
    },
};

}  // namespace kubus::cli::verb_version
