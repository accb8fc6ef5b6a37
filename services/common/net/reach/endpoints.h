// The addresses behind a port of a Service. Pure.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::reach {

struct Endpoint {
  std::string host;  // an IP address, or a name
  int port = 0;
  std::string pod = {}, node = {};  // empty unless it is a Pod of the Service's namespace
  bool operator==(const Endpoint&) const = default;
};

// Returns the label selector for the EndpointSlices of a Service.
std::string slices_of(std::string_view service);

// Returns the ready endpoints, at least one. Errors: kNotFound if the Service has no such TCP port,
// kUnavailable if nothing is ready.
Result<std::vector<Endpoint>> endpoints_of(const Object& service, const std::vector<Object>& slices,
                                           int port);

}  // namespace kubus::reach
