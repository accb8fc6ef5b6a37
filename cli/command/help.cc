#include "cli/command/help.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "schemas/lib/base/strings.h"

namespace kubus::cli {
namespace {

// In the order in which a newcomer needs them.
constexpr std::array<std::string_view, 8> kFirstVerbs{"up",   "compose", "apply", "get",
                                                      "logs", "why",     "undo",  "ui"};

std::string row(std::string_view name, std::string_view summary) {
  return fmt::format("  {:14} {}\n", name, summary);
}

// Returns the subcommand in a form or an example: "up" for "compose up [SERVICE…]".
const Subcommand* subcommand_in(const Verb& verb, const std::string& command) {
  const std::vector<std::string> words = split(command, ' ');
  const auto at = std::ranges::find(words, verb.name);
  if (words.end() - at < 2) return nullptr;
  const std::string& word = at[1];
  const bool is_optional = word.starts_with('[') && word.ends_with(']');
  return find_subcommand(verb, is_optional ? word.substr(1, word.size() - 2) : word);
}

// Adds the forms and the examples of a subcommand; null: those of none.
void add_commands(const Verb& verb, const Subcommand* subcommand, HelpTopic* topic) {
  for (const std::string& form : verb.usage) {
    if (subcommand_in(verb, form) == subcommand) topic->usage.push_back(form);
  }
  for (const Example& example : verb.examples) {
    if (subcommand_in(verb, example.command) == subcommand) topic->examples.push_back(example);
  }
}

std::string section(std::string_view title, const std::vector<Option>& options) {
  if (options.empty()) return "";
  Options shown;
  for (const Option& o : options) shown.flag(o.name, "") = o;  // appends a copy, of any type
  return fmt::format("\n{}:\n{}", title, shown.help());
}

std::string grouped_options(std::vector<Option> left, const std::vector<OptionGroup>& groups) {
  std::string out;
  for (const OptionGroup& group : groups) {
    std::vector<Option> shown;
    for (const std::string& name : split(group.names, ' ')) {
      auto matches = [&](const Option& o) {
        return name.ends_with('*') ? o.name.starts_with(name.substr(0, name.size() - 1))
                                   : o.name == name;
      };
      std::ranges::copy_if(left, std::back_inserter(shown), matches);
      std::erase_if(left, matches);
    }
    out += section(group.title, shown);
  }
  return out + section(groups.empty() ? "Options" : "Other options", left);
}

std::string examples_of(const HelpTopic& topic) {
  size_t width = 0;
  for (const Example& e : topic.examples) {
    if (!e.comment.empty()) width = std::max(width, e.command.size());
  }
  std::string out = topic.examples.empty() ? "" : "\nExamples:\n";
  for (const Example& e : topic.examples) {
    out += e.comment.empty() ? fmt::format("  {}\n", e.command)
                             : fmt::format("  {:{}}  # {}\n", e.command, width, e.comment);
  }
  return out;
}

std::string head_of(const HelpTopic& topic) {
  std::string out = topic.summary + "\n\nUsage:\n";
  for (const std::string& form : topic.usage) out += fmt::format("  kubus {}\n", form);
  return topic.details.empty() ? out : fmt::format("{}\n{}\n", out, topic.details);
}

}  // namespace

HelpTopic topic_of(const Verb& verb) {
  HelpTopic out{.command = verb.name, .summary = verb.summary, .details = verb.details};
  add_commands(verb, nullptr, &out);
  if (!verb.subcommands.empty()) out.usage.push_back(verb.name + " SUBCOMMAND [options]");
  out.options = options_of(verb).all();
  std::erase_if(out.options, [&](const Option& o) {
    return !has_name(verb.shared_options, o.name) && !subcommands_with(verb, o.name).empty();
  });
  return out;
}

HelpTopic topic_of(const Verb& verb, const Subcommand& subcommand) {
  HelpTopic out{.command = verb.name + " " + subcommand.name,
                .summary = subcommand.summary,
                .details = subcommand.details};
  add_commands(verb, &subcommand, &out);
  const std::vector<Option> all = options_of(verb).all();
  for (const std::string& name : split(subcommand.options, ' ')) {
    const auto found = std::ranges::find(all, name, &Option::name);
    if (found != all.end()) out.options.push_back(*found);
  }
  for (const auto& [name, help] : subcommand.meanings) {
    const auto declared = std::ranges::find(all, name, &Option::name);
    if (declared == all.end()) continue;
    std::erase_if(out.options, [&](const Option& o) { return o.name == declared->name; });
    Option& shown = out.options.emplace_back(*declared);
    shown.help = help;
    shown.fallback.reset();
  }
  std::ranges::copy_if(all, std::back_inserter(out.inherited), [&](const Option& o) {
    return std::ranges::count(out.options, o.name, &Option::name) == 0 &&
           (has_name(verb.shared_options, o.name) ||
            (has_name("help state kubeconfig context server", o.name) &&
             subcommands_with(verb, o.name).empty()));
  });
  return out;
}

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

std::string overview() {
  std::string out =
      "Kubus, a cluster orchestrator on a message bus\n\nUsage: kubus VERB [options]\n\n"
      "Start here:\n";
  for (const std::string_view name : kFirstVerbs) out += row(name, find_verb(name)->summary);
  for (int g = 0; g < static_cast<int>(VerbGroup::kHidden); ++g) {
    out += fmt::format("\n{}:\n", title_of(static_cast<VerbGroup>(g)));
    for (const Verb* v : all_verbs()) {
      if (v->group == static_cast<VerbGroup>(g) && std::ranges::count(kFirstVerbs, v->name) == 0)
        out += row(v->name, v->summary);
    }
  }
  return out + "\n`kubus help VERB` shows the options and examples of a verb.\n";
}

std::string help_of(const Verb& verb, const std::vector<std::string>& words) {
  if (const Subcommand* named = words.empty() ? nullptr : find_subcommand(verb, words[0])) {
    const HelpTopic topic = topic_of(verb, *named);
    return head_of(topic) + section("Options", topic.options) +
           section("Common options", topic.inherited) + examples_of(topic);
  }
  const HelpTopic topic = topic_of(verb);
  std::string out = head_of(topic);
  if (!verb.subcommands.empty()) out += "\nSubcommands:\n";
  for (const Subcommand& one : verb.subcommands) out += row(one.name, one.summary);
  out += grouped_options(topic.options, verb.option_groups) + examples_of(topic);
  if (!verb.subcommands.empty()) {
    out +=
        fmt::format("\n`kubus help {} SUBCOMMAND` shows the options of a subcommand.\n", verb.name);
  }
  return out;
}

}  // namespace kubus::cli
