// The graceful part of `kubus down`.
#pragma once

#include <cstdint>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"
#include "services/common/host/node/stop_request.h"

namespace kubus::machine {

// Has a running kubelet announce the shutdown, and waits up to `seconds` while Pods that may run
// twice get ready on other nodes. An error means that some may not have moved.
Status move_pods(const Layout& layout, int64_t seconds, StopRequest* request);

// Has the kubelet stop the Pods of a private containerd, with grace periods of up to `seconds`, and
// waits for that and for the last rounds to their standbys. They stay stopped as long as `request`
// lives. Starts the supervisor if the Pods run without one. An error means that some may still run.
Status stop_pods(const Layout& layout, int64_t seconds, StopRequest* request);

}  // namespace kubus::machine
