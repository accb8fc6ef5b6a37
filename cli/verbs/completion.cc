#include "cli/command/completion.h"

#include <unistd.h>

#include <csignal>
#include <iostream>
#include <optional>

#include "cli/command/remote.h"
#include "cli/command/session.h"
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
std::optional<schema::Registry>& listed_kinds() {
  static std::optional<schema::Registry> kinds;
  return kinds;
}

// Not a verb of the command line: it chooses its cluster and namespace as `get` does. Without
// a kind, it reads the cluster's kinds.
const Verb kList{
    .name = "list",
    .group = VerbGroup::kObjects,
    .summary = "",
    .usage = {},
    .declare = add_namespace_options,
    .run = [](const Invocation& call) -> Status {
      if (call.words.empty()) {
        listed_kinds().emplace(cluster_kinds(call));
        return {};
      }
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

void run_list(const Words& arguments) {
  int ignored = 0;
  if (auto options = options_of(kList).parse(arguments))
    (void)run_on_cluster(kList, arguments, *options, &ignored);
}

Words list_names(const schema::KindInfo& kind, Words arguments) {
  arguments.push_back(kind.qualified_resource());
  run_list(arguments);
  return std::exchange(listed_names(), {});
}

const schema::Registry& list_kinds(const Words& arguments) {
  if (!listed_kinds()) run_list(arguments);
  return listed_kinds() ? *listed_kinds() : schema::builtin_registry();
}

std::string lines_of(const Completions& found) {
  std::string out = found.files ? "/files\n" : "";
  for (const std::string& word : found.words) out.append(word).append("\n");
  return out;
}

void print_words(const Words& typed) {
  static const std::string kWithoutCluster = lines_of(complete(
      typed, [](const Words&) -> const schema::Registry& { return schema::builtin_registry(); },
      [](const schema::KindInfo&, const Words&) { return Words(); }));
  std::signal(SIGALRM, [](int) {
    ::_exit(::write(STDOUT_FILENO, kWithoutCluster.data(), kWithoutCluster.size()) > 0 ? 0 : 1);
  });
  ::alarm(kMaxSeconds);
  std::string lines = lines_of(complete(typed, list_kinds, list_names));
  ::alarm(0);
  std::cout << lines;
}

Status run(const Invocation& call) {
  if (!call.words.empty() && call.words[0] == "words") {
    print_words({call.words.begin() + 1, call.words.end()});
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
