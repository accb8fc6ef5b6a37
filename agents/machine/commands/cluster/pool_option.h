// The option --pool of `kubus up` and `kubus join`.
#pragma once

#include "agents/machine/interface/commands.h"
#include "agents/machine/state/config.h"

namespace kubus::machine::commands {

// Creates or grows the node's pool if the option is given. A running kubelet notices that by
// itself.
Status take_pool_option(const Command& call, const ClusterConfig& config, const Layout& layout);

// Returns the share of its disk below which a node with the default thresholds warns or evicts
// Pods.
uint64_t least_free_percent(const ClusterConfig& config, uint64_t capacity);

}  // namespace kubus::machine::commands
