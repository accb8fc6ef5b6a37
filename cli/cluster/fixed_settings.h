// The settings that a cluster keeps from its creation on.
#pragma once

#include "agents/machine/state/config.h"
#include "cli/command/machine.h"
#include "schemas/lib/options/options.h"

namespace kubus::cli {

// kBadRequest names the options of `up` that would change such a setting of an existing cluster.
Status check_fixed_settings(const OptionValues& options, const ClusterConfig& config);

}  // namespace kubus::cli
