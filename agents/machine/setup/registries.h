// How the private containerd reaches registries: mirrors, private CAs and plain HTTP.
#pragma once

#include <string>

#include "agents/machine/state/config.h"

namespace kubus::machine {

// Writes a hosts.toml for each registry of the settings below `dir`, and removes those of earlier
// settings. Files that people wrote stay, under another name if they are in the way.
Status write_registries(const ClusterConfig& config, const std::string& dir);

}  // namespace kubus::machine
