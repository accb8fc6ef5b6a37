// A verb of `kubus`. Each file under verbs/ defines one, in a namespace named after the file:
//   namespace kubus::cli::verb_port_forward { extern const Verb kVerb{…}; }
// The build collects them. Without `extern`, a constant is invisible to other files.
#pragma once

#include <string>
#include <utility>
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

// What a verb's first word selects. Its help has the verb's forms and examples with that word.
struct Subcommand {
  std::string name;
  std::string summary;       // as a verb's
  std::string options = {};  // their names, separated by spaces; the verb declares them
  std::string details = {};
  // Options by name, with the help that they have here in place of their own text and default.
  std::vector<std::pair<std::string, std::string>> meanings = {};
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
  std::vector<Subcommand> subcommands = {};
  std::string shared_options = {};  // of the verb and all its subcommands, separated by spaces
  // Changes the arguments before they are parsed, for a verb with another program's habits.
  std::vector<std::string> (*rewrite)(const Options&, std::vector<std::string>) = nullptr;
};

// Every verb, in alphabetical order.
const std::vector<const Verb*>& all_verbs();

// These return null if there is none with that name.
const Verb* find_verb(std::string_view name);
const Subcommand* find_subcommand(const Verb& verb, std::string_view name);

// The options of a verb and of its subcommands, --help and --state first.
Options options_of(const Verb& verb);
// Whether `name` is among the names, which are separated by spaces.
bool has_name(std::string_view names, std::string_view name);
// Returns the subcommands that name the option as theirs.
std::vector<std::string> subcommands_with(const Verb& verb, std::string_view option);
// Returns kBadRequest if an option belongs only to other subcommands than the first word, and isn't
// among the names in `ignored`.
Status check_subcommand_options(const Verb& verb, const OptionValues& given,
                                std::string_view ignored = "");

}  // namespace kubus::cli
