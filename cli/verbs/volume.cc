#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/command/session.h"
#include "cli/volumes/commands.h"

namespace kubus::cli::verb_volume {

extern const Verb kVerb;

namespace {

std::vector<VolumeTopic> topics() {
  return {
      backup_topic(),
      snapshot_topic(),
      move_topic(),
      pool_topic(),
  };
}

// Returns the commands and examples of all topics.
VolumeTopic joined() {
  VolumeTopic out;
  for (const VolumeTopic& topic : topics()) {
    std::ranges::copy(topic.commands, std::back_inserter(out.commands));
    std::ranges::copy(topic.examples, std::back_inserter(out.examples));
  }
  return out;
}

std::string form_of(const VolumeCommand& command) {
  return fmt::format("volume {} {} [options]", command.help.name, command.arguments);
}

std::vector<std::string> forms() {
  std::vector<std::string> out;
  std::ranges::transform(joined().commands, std::back_inserter(out), form_of);
  return out;
}

std::vector<Subcommand> subcommands() {
  std::vector<Subcommand> out;
  std::ranges::transform(joined().commands, std::back_inserter(out), &VolumeCommand::help);
  return out;
}

void declare(Options* options) {
  options->text("namespace,n", "NAME", "Namespace", "default");
  options->text("to", "TARGET",
                "The node of a move; the snapshot or time of a revert; the file of a fetch");
  options->flag("no-wait", "Return once the cluster has accepted the command");
  for (const VolumeTopic& topic : topics()) {
    if (topic.declare != nullptr) topic.declare(options);
  }
  add_timeout_option(options, "0");
}

Status run(const Invocation& call) {
  for (const VolumeCommand& command : joined().commands) {
    if (call.words.empty() || call.words[0] != command.help.name) continue;
    const size_t words = call.words.size() - 1;
    if (words < command.min_words || words > command.max_words)
      return Error(Code::kBadRequest, "usage: kubus " + form_of(command));
    // An ignored option, such as --dry-run, could do harm.
    if (Status s = check_subcommand_options(kVerb, call.options); !s) return s;
    std::string claim = words > 0 ? call.words[1] : "";
    if (claim.starts_with("pvc/") || claim.starts_with("persistentvolumeclaim/"))
      claim.erase(0, claim.find('/') + 1);
    return command.run(call, claim);
  }
  return Error(Code::kBadRequest, fmt::format("usage: kubus {}", fmt::join(forms(), "\n  kubus ")));
}

}  // namespace

extern const Verb kVerb{
    .name = "volume",
    .group = VerbGroup::kNodes,
    .summary = "Snapshot, revert, clone, back up, restore or move the files of a local claim",
    .usage = forms(),
    .examples = joined().examples,
    .declare = declare,
    .run = run,
    .subcommands = subcommands(),
    .shared_options = "namespace timeout",
};

}  // namespace kubus::cli::verb_volume
