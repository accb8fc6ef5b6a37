// The hosts that belong to one namespace. kubus-acme records them in kube-system, because a route
// doesn't show since when it has had a host, and its users can write anything into it. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::acme {

// A namespace's name follows. The Lease has the annotation kHosts.
inline constexpr const char* kReservationPrefix = "acme-hosts-";

using HostOwners = std::map<std::string, std::string>;  // the namespace of each host

// Returns the hosts that `leases` record, and that their namespace still requests by one of the
// Ingresses and Gateways in `requesters`. Both lists may have unrelated objects.
HostOwners reserved_hosts(const std::vector<Object>& leases, const std::vector<Object>& requesters);

}  // namespace kubus::acme
