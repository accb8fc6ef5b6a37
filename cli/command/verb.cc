#include "cli/command/verb.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/command/remote.h"
#include "schemas/lib/base/strings.h"

namespace kubus::cli {

const Verb* find_verb(std::string_view name) {
  auto found = std::ranges::find(all_verbs(), name, &Verb::name);
  return found == all_verbs().end() ? nullptr : *found;
}

const Subcommand* find_subcommand(const Verb& verb, std::string_view name) {
  auto found = std::ranges::find(verb.subcommands, name, &Subcommand::name);
  return found == verb.subcommands.end() ? nullptr : &*found;
}

Options options_of(const Verb& verb) {
  Options out;
  out.flag("help,h", "Show this help");
  out.text("state", "DIR",
           "State directory of the cluster (default: $KUBUS_STATE, else ~/.kubus/default)");
  add_cluster_options(verb, &out);
  if (verb.reads_history)
    out.text("file", "FILE", "Read this exported file instead of a running cluster");
  if (verb.declare != nullptr) verb.declare(&out);
  return out;
}

bool has_name(std::string_view names, std::string_view name) {
  return std::ranges::count(split(std::string(names), ' '), name) > 0;
}

std::vector<std::string> subcommands_with(const Verb& verb, std::string_view option) {
  std::vector<std::string> out;
  for (const Subcommand& one : verb.subcommands) {
    if (has_name(one.options, option)) out.push_back(one.name);
  }
  return out;
}

Status check_subcommand_options(const Verb& verb, const OptionValues& given,
                                std::string_view ignored) {
  const std::string& subcommand = given.words().at(0);
  const Options options = options_of(verb);
  for (const Option& o : options.all()) {
    if (!given.given(o.name) || has_name(ignored, o.name)) continue;
    const std::vector<std::string> owners = subcommands_with(verb, o.name);
    if (owners.empty() || std::ranges::count(owners, subcommand) > 0) continue;
    return Error(Code::kBadRequest,
                 fmt::format("`{0} {1}` has no --{2}; it belongs to `kubus {0} {3}`", verb.name,
                             subcommand, o.name, fmt::join(owners, "|")));
  }
  return {};
}

}  // namespace kubus::cli
