#include "cli/command/completion.h"

#include <iostream>

#include "cli/command/verb.h"

namespace kubus::cli::verb_completion {

extern const Verb kVerb{
    .name = "completion",
    .group = VerbGroup::kIntegration,
    .summary = "Print the completion script for bash",
    .usage = {"completion"},
    .examples = {{"source <(kubus completion)"}},
    .run = [](const Invocation& call) -> Status {
      std::cout << completion_script(call.kinds);
      return {};
    },
};

}  // namespace kubus::cli::verb_completion
