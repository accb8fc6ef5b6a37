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

// Returns the first IPv4 address of a Service's load balancer; "" for none, or an empty Object.
std::string balancer_address(const Object& service);

// The reason in the status of each route while haproxy starts on no node.
inline constexpr const char* kNoProxyReason = "NoProxy";
inline constexpr const char* kNoProxyMessage =
    "haproxy starts on no node; logs/ingress.log of a node says why";
// Returns the patch for that time, which is the same on all nodes; "": none.
std::string no_proxy_status_patch(const Object& ingress, uint16_t http_port);

}  // namespace kubus::ingress
