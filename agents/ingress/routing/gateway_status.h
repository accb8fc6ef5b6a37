// The status of the kinds of the Gateway API. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agents/ingress/routing/addresses.h"
#include "agents/ingress/routing/findings.h"
#include "schemas/lib/object.h"

namespace kubus::ingress {

// These return a merge patch; "": the object has that status. `now`: in unix seconds.
std::string class_status(const Object& gateway_class, int64_t now);
// Nodes can differ in what they find, for example a port in use. The first node that serves the
// Gateway writes the conditions; if none does, the first of all nodes. For a Gateway with its own
// address, every node writes the entire status.
std::string gateway_status(const Object& gateway, const GatewayFindings& findings,
                           const Addresses& addresses, int64_t now);
// These keep what other controllers have written.
std::string policy_status(const Object& policy, const PolicyFindings& findings, int64_t now);
std::string route_status(const Object& route, const std::vector<ParentFindings>& parents,
                         int64_t now);

}  // namespace kubus::ingress
