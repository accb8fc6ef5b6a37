// A verb of `kubus`. Each file under verbs/ defines one, in a namespace named after the file:
//   namespace kubus::cli::verb_port_forward { extern const Verb kVerb{…}; }
// The build collects them. Without `extern`, a constant is invisible to other files.
#pragma once

#include <string>
#include <vector>

#include "cli/command/machine.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/options/options.h"

namespace kubus::schema {
class Registry;
}

namespace kubus::cli {

struct Remote;
struct ClusterKinds;

// The command line that a verb runs with.
struct Invocation {
  OptionValues options;
  std::vector<std::string> words;  // the arguments that belong to no option
  const schema::Registry& kinds;   // the built-in ones; see kinds_for()
  // The process's exit code if the verb succeeds: `exec` passes on another command's.
  mutable int exit_code = 0;
  Remote* remote = nullptr;               // null: the cluster of this machine
  ClusterKinds* cluster_kinds = nullptr;  // null: the arguments can name only built-in kinds
  bool adds_namespace = false;  // -n wasn't typed, but comes from the context or the export
};

struct Example {
  std::string command, comment = {};
};

// A heading in a verb's help.
struct OptionGroup {
  std::string title;
  std::string
      names;  // separated by spaces; "oidc-*": all with that prefix that no earlier name has
};

// The sections of help and manual, in their order.
enum class VerbGroup : uint8_t {
  kCluster,
  kObjects,
  kNodes,
  kContainers,
  kHistory,
  kIntegration,
  kHidden  // for programs, not for people
};

// Verbs about objects, nodes, containers and history work from anywhere, through a gateway; the
// others on a machine of the cluster.
enum class VerbScope : uint8_t { kOfGroup, kAnywhere, kMachine };

struct Verb {
  std::string name;
  VerbGroup group = VerbGroup::kHidden;
  std::string summary;             // a line that starts with a verb, without full stop
  std::vector<std::string> usage;  // "get KIND [NAME…]", a line for each form
  std::string details = {};        // paragraphs for help and manual, as Markdown
  std::vector<Example> examples = {};
  void (*declare)(Options* options) = nullptr;
  // Prints its result to standard output. An error's message goes to standard error, and its code
  // decides the exit code.
  Status (*run)(const Invocation& call) = nullptr;
  bool reads_history = false;  // accepts --file: an exported file instead of a running cluster
  VerbScope scope = VerbScope::kOfGroup;
  std::vector<OptionGroup> option_groups = {};  // the remaining options follow them
  // Changes the arguments before they are parsed, for a verb with another program's habits.
  std::vector<std::string> (*rewrite)(const Options&, std::vector<std::string>) = nullptr;
};

// Every verb, in alphabetical order.
const std::vector<const Verb*>& all_verbs();

// The options of a verb, --help and --state first.
Options options_of(const Verb& verb);
// Returns their help, group by group.
std::string help_of_options(const Verb& verb);

}  // namespace kubus::cli
