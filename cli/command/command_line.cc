#include "cli/command/command_line.h"

#include <fmt/format.h>
#include <algorithm>
#include <iostream>
#include <system_error>

#include "cli/command/help.h"
#include "cli/command/kubectl.h"
#include "cli/command/remote.h"
#include "cli/output/safe_output.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/options/crash.h"
#include "schemas/lib/options/program.h"

namespace kubus::cli {
namespace {

constexpr int kFailed = 1, kBadUsage = 2;

int report(const Error& error) {
  std::cerr << error_report(error);
  return error.code == Code::kBadRequest ? kBadUsage : kFailed;
}

// Reports that only kubectl has a part of the command.
int refer_to_kubectl(std::string_view problem, const std::string& verb,
                     std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), verb);
  return report({Code::kBadRequest,
                 fmt::format("{}\n  kubectl has it: {}", problem, kubectl_command(arguments))});
}

int report_unknown_verb(const std::string& name, const std::vector<std::string>& arguments) {
  std::string problem = fmt::format("there is no verb \"{}\"", name);
  if (kubectl_has_verb(name)) return refer_to_kubectl(problem, name, arguments);
  std::vector<std::string> names{"help"};
  for (const Verb* v : all_verbs()) {
    if (v->group != VerbGroup::kHidden) names.push_back(v->name);
  }
  std::string near = nearest_word(name, names);
  return report({Code::kBadRequest,
                 problem + (near.empty() ? "; `kubus help` lists them" : did_you_mean(near))});
}

int report_bad_option(const Verb& verb, const std::vector<std::string>& arguments,
                      const Error& error) {
  if (!error.causes.empty() && kubectl_has_option(verb.name, error.causes[0].field))
    return refer_to_kubectl(error.message, verb.name, arguments);
  std::string topic = verb.name;
  if (!arguments.empty() && find_subcommand(verb, arguments[0]) != nullptr)
    topic += " " + arguments[0];
  std::string help =
      error.message.ends_with('?') ? "" : fmt::format("; see `kubus help {}`", topic);
  return report({Code::kBadRequest, error.message + help});
}

int run(const Verb& verb, const std::vector<std::string>& arguments) {
  if (Status s = check_cluster_options(verb, arguments); !s) return report(s.error());
  auto options = options_of(verb).parse(arguments);
  if (!options) return report_bad_option(verb, arguments, options.error());
  if (options->flag("help")) return (std::cout << help_of(verb, options->words())), 0;
  if (std::string part = kubectl_only_part(verb.name, *options); !part.empty())
    return refer_to_kubectl(fmt::format("kubus has no `{}`", part), verb.name, arguments);
  int exit_code = 0;
  Status status = run_on_cluster(verb, arguments, *options, &exit_code);
  if (status) return exit_code;
  int failed = report(status.error());
  // There, 1 means that the manifests differ.
  bool compares =
      verb.name == "diff" && (options->given("filename") || options->given("kustomize"));
  return compares ? kBadUsage : failed;
}

}  // namespace

std::vector<std::string> verb_first(std::vector<std::string> arguments) {
  for (auto at = arguments.begin(); at < arguments.end(); ++at) {
    if (!at->starts_with('-')) {
      std::rotate(arguments.begin(), at, at + 1);
      break;
    }
    if (*at == "--version") break;
    bool is_flag = *at == "-A" || *at == "--all-namespaces" || *at == "-h" || *at == "--help";
    bool has_value = at->starts_with("--") ? at->find('=') != std::string::npos : at->size() > 2;
    if (!is_flag && !has_value && ++at == arguments.end()) break;
  }
  return arguments;
}

static int run_words(const std::vector<std::string>& given) {
  std::vector<std::string> arguments = verb_first(given);
  std::string name = arguments.empty() ? "" : arguments[0];
  bool help = name == "help" || name == "--help" || name == "-h";
  if (help && arguments.size() > 1) {
    name = arguments[1];
  } else if (help || name.empty()) {
    (help ? std::cout : std::cerr) << overview();
    return help ? 0 : kBadUsage;
  }
  if (name == "--version") return (std::cout << "kubus " << version() << "\n"), 0;
  if (name.starts_with('-'))
    return report({Code::kBadRequest, "name a verb; `kubus help` lists them"});
  std::vector<std::string> rest(arguments.begin() + 1, arguments.end());
  const Verb* verb = find_verb(name);
  if (verb == nullptr)
    return report_unknown_verb(name, help ? std::vector<std::string>{"--help"} : rest);
  if (help) return (std::cout << help_of(*verb, {rest.begin() + 1, rest.end()})), 0;
  if (verb->rewrite != nullptr) rest = verb->rewrite(options_of(*verb), std::move(rest));
  return run(*verb, rest);
}

int run_command_line(const std::vector<std::string>& given) {
  log_stack_on_crash();
  escape_standard_output();
  int exit_code = 0;
  try {
    exit_code = run_words(given);
  } catch (const std::system_error&) {
    if (finish_standard_output()) throw;  // otherwise fmt::print() has met that error
  }
  Status written = finish_standard_output();
  return written || exit_code != 0 ? exit_code : report(written.error());
}

}  // namespace kubus::cli
