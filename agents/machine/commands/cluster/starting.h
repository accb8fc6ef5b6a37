// What starting a cluster and joining one have in common.
#pragma once

#include "agents/machine/state/config.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine::commands {

// kUnavailable lists what this machine lacks for its part of the cluster, with remedies.
Status check_ready(const ClusterConfig& config, const Layout& layout);
// Starts the processes of a prepared state directory, under a service if systemd runs, and waits up
// to `seconds` until they answer and the node is Ready; 0: doesn't wait.
Status start_prepared(const ClusterConfig& config, const Layout& layout, int seconds);

// Delays Ctrl-C, a hang-up and SIGTERM for as long as it exists.
class HeldInterruptions {
 public:
  HeldInterruptions();
  ~HeldInterruptions();
  HeldInterruptions(const HeldInterruptions&) = delete;
};

}  // namespace kubus::machine::commands
