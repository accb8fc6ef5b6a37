// The EndpointSlices that every DNS agent follows. Pure.
#pragma once

#include "schemas/lib/object.h"

namespace kubus::pod_network {

// Returns false if the slice gives only names such as 10-0-0-7.SERVICE behind a ClusterIP. Stores
// and agents of different releases use this together, so a later release may only add slices.
bool is_dns_slice(const Object& slice);

}  // namespace kubus::pod_network
