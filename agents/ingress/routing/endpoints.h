// The endpoints of a Service's port. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "agents/ingress/routing/model.h"
#include "schemas/lib/object.h"
#include "services/common/host/node/endpoints.h"

namespace kubus::ingress {

using agents::find_port;

// Adds a backend for that port of a Service, with the protocol that its appProtocol names.
void add_backend(const std::string& name, const core::v1::ServicePort& port,
                 const std::vector<Object>& slices, Model* to);

// Returns the ready ones, in order; if there are none, terminating ones that still serve. `port`:
// the name of the Service's port.
std::vector<Endpoint> endpoints_of(const std::vector<Object>& slices, std::string_view port);

}  // namespace kubus::ingress
