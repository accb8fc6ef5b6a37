#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/command/session.h"
#include "cli/volumes/commands.h"
#include "schemas/lib/base/strings.h"

namespace kubus::cli::verb_volume {
namespace {

std::vector<VolumeTopic> topics() {
  return {
      backup_topic(),
      snapshot_topic(),
      move_topic(),
      pool_topic(),
  };
}

// Returns the commands, details and examples of all topics.
VolumeTopic joined() {
  VolumeTopic out;
  for (const VolumeTopic& topic : topics()) {
    std::ranges::copy(topic.commands, std::back_inserter(out.commands));
    std::ranges::copy(topic.examples, std::back_inserter(out.examples));
    if (!out.details.empty()) out.details += "\n\n";
    out.details += topic.details;
  }
  return out;
}

std::string form_of(const VolumeCommand& command) {
  return fmt::format("volume {} {} [options]", command.name, command.arguments);
}

std::vector<std::string> forms() {
  std::vector<std::string> out;
  std::ranges::transform(joined().commands, std::back_inserter(out), form_of);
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

// An ignored option, such as --dry-run, could do harm.
Status check_options(const VolumeCommand& command, const OptionValues& options) {
  const auto own = split(command.options, ' ');
  for (const VolumeCommand& other : joined().commands) {
    for (const std::string& name : split(other.options, ' ')) {
      if (name.empty() || !options.given(name) || std::ranges::count(own, name) > 0) continue;
      return Error(Code::kBadRequest, fmt::format("`volume {}` has no --{}", command.name, name));
    }
  }
  return {};
}

Status run(const Invocation& call) {
  for (const VolumeCommand& command : joined().commands) {
    if (call.words.empty() || call.words[0] != command.name) continue;
    const size_t words = call.words.size() - 1;
    if (words < command.min_words || words > command.max_words)
      return Error(Code::kBadRequest, "usage: kubus " + form_of(command));
    if (Status s = check_options(command, call.options); !s) return s;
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
    .details = joined().details,
    .examples = joined().examples,
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_volume
