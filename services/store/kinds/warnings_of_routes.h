// Warnings about Ingresses and HTTPRoutes that Kubus' own controller won't serve as they are
// written. They depend on the classes: objects of other controllers get none.
#pragma once

#include <string>
#include <vector>

#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {

// Returns none for other kinds.
std::vector<std::string> route_warnings(const Context& ctx, const json::object& object);

}  // namespace kubus::store::kinds
