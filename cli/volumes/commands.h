// The commands of `kubus volume`. Each topic has a file here, and a line in verbs/volume.cc.
#pragma once

#include <string>
#include <vector>

#include "cli/command/verb.h"

namespace kubus::cli {

struct VolumeCommand {
  std::string name;       // "move"
  std::string arguments;  // "CLAIM --to NODE"
  // The options that it reads, separated by spaces. It refuses those that only others name.
  std::string options = {};
  size_t min_words = 1, max_words = 1;  // after its name
  // `claim` is call.words[1] without "pvc/", or empty.
  Status (*run)(const Invocation& call, const std::string& claim) = nullptr;
};

struct VolumeTopic {
  std::vector<VolumeCommand> commands;
  std::string details;  // a paragraph of the help
  std::vector<Example> examples;
  // The verb itself declares --namespace, --timeout, --to and --no-wait.
  void (*declare)(Options* options) = nullptr;
};

VolumeTopic backup_topic();
VolumeTopic snapshot_topic();
VolumeTopic move_topic();
VolumeTopic pool_topic();

}  // namespace kubus::cli
