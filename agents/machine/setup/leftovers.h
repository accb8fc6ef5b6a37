// What the node's agents leave when they end, so that Services, names and Ingresses work while they
// restart. Remove it only after they have ended.
#pragma once

#include <cstdint>
#include <string>

#include "agents/machine/state/config.h"
#include "schemas/lib/base/result.h"
#include "services/common/os/stop_request.h"

namespace kubus::machine {

// Has the kubelet stop the Pods of a private containerd, with grace periods of up to `seconds`, and
// waits for that. They stay stopped as long as `request` lives. Starts the supervisor if the Pods
// run without one. An error means that some may still run.
Status stop_pods(const Layout& layout, int64_t seconds, StopRequest* request);
// Kills the Pods of a private containerd and haproxy, and removes rules, routes and interfaces.
Status stop_node(const ClusterConfig& config, const Layout& layout);
// Stops the haproxy that serves Ingresses, if it runs.
Status stop_haproxy(const Layout& layout);

}  // namespace kubus::machine
