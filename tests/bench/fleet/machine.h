// A machine that does on the bus what a real one does. It joins by the real protocol, and runs the
// agents that ship, each on a connection of its own. Its runtime, kernel and haproxy are fakes.
// Loop thread only.
#pragma once

#include <memory>

#include "agents/machine/join/joining.h"
#include "bus/host/host.h"

namespace kubus::bench {

// Sums over connections. Bytes are those of subjects and payloads.
struct Traffic {
  int64_t connections = 0, connected = 0, losses = 0, subscriptions = 0;
  int64_t sent = 0, sent_bytes = 0, received = 0, received_bytes = 0;
  int64_t event_bytes = 0;  // the received bytes without replies
};

// Returns the running machine, whose state directory is `layout`. `host` and `traffic` must outlive
// it.
Result<std::shared_ptr<void>> join_machine(bus::Host& host, Traffic& traffic,
                                           const machine::JoinRequest& request,
                                           const machine::Layout& layout,
                                           machine::ClusterConfig config);

}  // namespace kubus::bench
