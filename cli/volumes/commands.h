// The commands of `kubus volume`. Each topic has a file here, and a line in verbs/volume.cc.
#pragma once

#include <string>
#include <vector>

#include "cli/command/verb.h"

namespace kubus::cli {

struct VolumeCommand {
  Subcommand help;                      // it refuses the options that only other commands name
  std::string arguments;                // "CLAIM --to NODE"
  size_t min_words = 1, max_words = 1;  // after its name
  // `claim` is call.words[1] without "pvc/", or empty.
  Status (*run)(const Invocation& call, const std::string& claim) = nullptr;
};

struct VolumeTopic {
  std::vector<VolumeCommand> commands;
  std::vector<Example> examples;
  // The verb itself declares --namespace, --timeout, --to and --no-wait.
  void (*declare)(Options* options) = nullptr;
};

VolumeTopic backup_topic();
VolumeTopic snapshot_topic();
VolumeTopic move_topic();
VolumeTopic pool_topic();

}  // namespace kubus::cli
