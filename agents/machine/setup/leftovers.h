// What the node's agents leave when they end, so that Services, names and Ingresses work while they
// restart. Remove it only after they have ended.
#pragma once

#include <string>

#include "agents/machine/state/config.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

// Kills the Pods of a private containerd and haproxy, and removes rules, routes and interfaces.
Status stop_node(const ClusterConfig& config, const Layout& layout);
// Sends visitors to other machines, and waits up to about 20 seconds for requests in flight. Call
// it before the Pods stop. haproxy serves until stop_haproxy().
Status leave_ingress(const Layout& layout);
// Stops the haproxy that serves Ingresses, if it runs.
Status stop_haproxy(const Layout& layout);

}  // namespace kubus::machine
