// The status of an Ingress: the nodes' addresses, and why a part of it isn't served. Pure.
#pragma once

#include <set>
#include <string>

#include "agents/ingress/routing/addresses.h"
#include "agents/ingress/routing/ingresses.h"

namespace kubus::ingress {

// Returns the patch that this node must write; "": none. `problems`: of all Ingresses.
std::string ingress_status_patch(const Object& ingress, const Addresses& addresses,
                                 const std::set<Problem>& problems, uint16_t http_port);

}  // namespace kubus::ingress
