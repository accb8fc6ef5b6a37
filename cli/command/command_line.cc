#include "cli/command/command_line.h"

#include <algorithm>
#include <iostream>

#include "cli/command/remote.h"
#include "cli/output/safe_output.h"
#include "schemas/lib/options/program.h"

namespace kubus::cli {
namespace {

constexpr int kFailed = 1, kBadUsage = 2;
constexpr size_t kNameColumn = 14;

std::string padded(std::string text, size_t width) {
  text.resize(std::max(text.size() + 1, width), ' ');
  return text;
}

void print_overview(std::ostream& out) {
  out << "Kubus, a cluster orchestrator on a message bus\n\nUsage: kubus VERB [options]\n";
  for (int g = 0; g < static_cast<int>(VerbGroup::kHidden); ++g) {
    out << "\n" << title_of(static_cast<VerbGroup>(g)) << ":\n";
    for (const Verb* v : all_verbs()) {
      if (v->group == static_cast<VerbGroup>(g))
        out << "  " << padded(v->name, kNameColumn) << v->summary << "\n";
    }
  }
  out << "\n`kubus help VERB` shows the options and examples of a verb.\n";
}

void print_examples(const std::vector<Example>& examples) {
  size_t width = 0;
  for (const Example& e : examples) {
    if (!e.comment.empty()) width = std::max(width, e.command.size() + 2);
  }
  std::cout << "\nExamples:\n";
  for (const Example& e : examples) {
    std::cout << "  "
              << (e.comment.empty() ? e.command : padded(e.command, width) + "# " + e.comment)
              << "\n";
  }
}

void print_help(const Verb& verb) {
  std::cout << verb.summary << "\n\nUsage:\n";
  for (const std::string& form : verb.usage) std::cout << "  kubus " << form << "\n";
  if (!verb.details.empty()) std::cout << "\n" << verb.details << "\n";
  std::cout << "\nOptions:\n" << options_of(verb).help();
  if (!verb.examples.empty()) print_examples(verb.examples);
}

int report(const Error& error) {
  std::cerr << error_report(error);
  return error.code == Code::kBadRequest ? kBadUsage : kFailed;
}

int run(const Verb& verb, const std::vector<std::string>& arguments) {
  if (Status s = check_cluster_options(verb, arguments); !s) return report(s.error());
  auto options = options_of(verb).parse(arguments);
  if (!options) {
    std::cerr << "error: " << options.error().message << "; see `kubus help " << verb.name << "`\n";
    return kBadUsage;
  }
  if (options->flag("help")) return print_help(verb), 0;
  int exit_code = 0;
  Status status = run_on_cluster(verb, arguments, *options, &exit_code);
  return status ? exit_code : report(status.error());
}

}  // namespace

const char* title_of(VerbGroup group) {
  switch (group) {
    case VerbGroup::kCluster:
      return "Cluster";
    case VerbGroup::kObjects:
      return "Objects";
    case VerbGroup::kNodes:
      return "Nodes";
    case VerbGroup::kContainers:
      return "Containers";
    case VerbGroup::kHistory:
      return "History";
    case VerbGroup::kIntegration:
      return "Integration";
    case VerbGroup::kHidden:
      break;
  }
  return "Hidden";
}

Options options_of(const Verb& verb) {
  Options out;
  out.flag("help,h", "Show this help");
  out.text("state", "DIR",
           "State directory of the cluster (default: $KUBUS_STATE, else ~/.kubus/default)");
  add_cluster_options(verb, &out);
  if (verb.reads_history)
    out.text("file", "FILE", "Read this exported file instead of a running cluster");
  if (verb.declare) verb.declare(&out);
  return out;
}

int run_command_line(const std::vector<std::string>& arguments) {
  escape_standard_output();
  std::string name = arguments.empty() ? "" : arguments[0];
  bool help = name == "help" || name == "--help" || name == "-h";
  if (help && arguments.size() > 1) {
    name = arguments[1];
  } else if (help || name.empty()) {
    print_overview(help ? std::cout : std::cerr);
    return help ? 0 : kBadUsage;
  }
  if (name == "--version") return (std::cout << "kubus " << version() << "\n"), 0;
  const auto& verbs = all_verbs();
  auto verb =
      std::find_if(verbs.begin(), verbs.end(), [&](const Verb* v) { return v->name == name; });
  if (verb == verbs.end()) {
    std::cerr << "error: there is no verb \"" << name << "\"; `kubus help` lists them\n";
    return kBadUsage;
  }
  if (help) return print_help(**verb), 0;
  return run(**verb, {arguments.begin() + 1, arguments.end()});
}

}  // namespace kubus::cli
