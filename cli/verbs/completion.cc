#include "cli/command/completion.h"

#include <unistd.h>

#include <csignal>
#include <iostream>

#include "cli/command/remote.h"
#include "cli/objects/resources.h"
#include "schemas/lib/base/printable.h"

namespace kubus::cli::verb_completion {
namespace {

using Words = std::vector<std::string>;

// A cluster that doesn't answer must not block the shell.
constexpr unsigned kMaxSeconds = 4;

// Verb::run has no other way to return them.
Words& listed_names() {
  static Words names;
  return names;
}

// Not a verb of the command line: it chooses its cluster and namespace as `get` does.
const Verb kList{
    .name = "list",
    .group = VerbGroup::kObjects,
    .summary = "",
    .usage = {},
    .declare = add_namespace_options,
    .run = [](const Invocation& call) -> Status {
      auto selections = selections_of(call);
      if (!selections) return selections.error();
      auto session = open_session(call);
      if (!session) return session.error();
      auto objects = read_objects(**session, selections->front(), "", "", Revision());
      if (!objects) return objects.error();
      for (const Object& o : *objects) listed_names().push_back(printable(o.name()));
      return {};
    },
    .reads_history = true,
};

Words list_names(const schema::KindInfo& kind, Words arguments) {
  arguments.push_back(kind.qualified_resource());
  int ignored = 0;
  if (auto options = options_of(kList).parse(arguments))
    (void)run_on_cluster(kList, arguments, *options, &ignored);
  return std::exchange(listed_names(), {});
}

Status run(const Invocation& call) {
  if (!call.words.empty() && call.words[0] == "words") {
    std::signal(SIGALRM, [](int) { ::_exit(1); });
    ::alarm(kMaxSeconds);
    Completions found =
        complete({call.words.begin() + 1, call.words.end()}, call.kinds, list_names);
    if (found.files) std::cout << "/files\n";
    for (const std::string& word : found.words) std::cout << word << "\n";
    return {};
  }
  if (!call.words.empty() && call.words != Words{"bash"} && call.words != Words{"zsh"})
    return Error(Code::kBadRequest, "the shell must be bash or zsh");
  std::cout << completion_script();
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "completion",
    .group = VerbGroup::kIntegration,
    .summary = "Print the completion script for bash and zsh",
    .usage = {"completion [bash|zsh]"},
    .details =
        "Completes verbs, options and their values, kinds, and names in the cluster and namespace "
        "that the command line selects.",
    .examples = {{"source <(kubus completion)", "in ~/.bashrc or ~/.zshrc"}},
    .run = run,
};

}  // namespace kubus::cli::verb_completion
