// The parts of a Node that the routes to its Pods depend on. Pure.
#pragma once

#include <optional>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/object.h"

namespace kubus::pod_network {

// Returns the first InternalIP of the family.
std::optional<ip::Address> internal_address_of(const Object& node, ip::Family family);

// Whether both versions of a Node have the same InternalIPs, Pod ranges, WireGuard peer and guest
// label.
bool same_route(const Object& a, const Object& b);
// Returns a Node with only those, its name and its revision.
Object route_part_of(const Object& node);
// Returns what guests see of a Node: the same, with the annotations of Flannel's host-gw. These are
// derived from the InternalIP, so no stored annotation can redirect a guest.
Object flannel_part_of(const Object& node);

}  // namespace kubus::pod_network
