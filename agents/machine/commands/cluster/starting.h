// What starting a cluster and joining one have in common.
#pragma once

#include "agents/machine/state/config.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine::commands {

// kUnavailable lists what this machine lacks for its part of the cluster, with remedies.
Status check_ready(const ClusterConfig& config, const Layout& layout);
// Delays Ctrl-C, a hang-up, a closed pipe and SIGTERM until start_prepared() has started the
// processes, so that an interrupted restart doesn't leave the machine stopped.
void hold_interruptions();
// Starts the processes of a prepared state directory, under a service if systemd runs, and waits up
// to `seconds` until they answer and the node is Ready; 0: doesn't wait.
Status start_prepared(const ClusterConfig& config, const Layout& layout, int seconds);

}  // namespace kubus::machine::commands
