// The addresses of a Node's Pods. Pure.
#pragma once

#include <optional>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/object.h"

namespace kubus::agents {

// nullopt: the Node has no range of that family.
std::optional<ip::Range> pod_range_of(const Object& node, ip::Family family);

}  // namespace kubus::agents
