// Protections that objects of the Gateway API ask for, and that Kubus can't enforce. Pure.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::ingress {

// Returns why the requests of the route or Gateway must be refused; "": they need not.
std::string unenforced_in_annotations(const Object& object);

// The same for each listener of the Gateway, also because of its TLS options.
std::vector<std::string> unenforced_in_listeners(const Object& gateway);

}  // namespace kubus::ingress
