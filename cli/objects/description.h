// The text of `kubus describe`. Pure.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::cli {

// Returns the fields as indented, printable lines. Names of fields become words; keys of maps stay
// as they are. Leaves out bookkeeping, what every Pod has by default, and the values of Secrets.
std::string description_of(const Object& object);

// Returns "Endpoints: 10.0.0.5:80, 10.0.0.6:80\n" for a Service's EndpointSlices, and another line
// if some aren't ready.
std::string endpoints_text(const std::vector<Object>& slices);

}  // namespace kubus::cli
