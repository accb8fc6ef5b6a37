// The fields that often contain confidential values. Pure.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/schema/registry.h"

namespace kubus::cli {

// Returns them as RESOURCE[.GROUP]:PATH: the data of ConfigMaps, hashes of passwords, and the
// environment and HTTP headers of containers in every kind that describes some. In custom objects
// those are found by the names of their fields.
std::vector<std::string> redacted_paths(const schema::Registry& kinds);

}  // namespace kubus::cli
