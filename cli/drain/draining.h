// Evicting all Pods of a node, as `kubus drain` does.
#pragma once

#include <string>

#include "agents/machine/session/waiting.h"
#include "cli/command/session.h"

namespace kubus::cli {

// The options that a drain shares with a move.
void declare_eviction_options(Options* options);
void declare_drain_options(Options* options);
// Marks the node unschedulable, evicts its Pods and waits until they are gone. kConflict lists the
// Pods that may not be evicted: then none is. `volumes`: moves the local claims first.
Status drain_node(Session& session, const std::string& node, const OptionValues& options,
                  const Deadline& deadline, bool volumes = false);

}  // namespace kubus::cli
