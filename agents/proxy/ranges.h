// Ranges as Services have them. Anyone can write objects: only what this function
// accepts reaches a command. Pure.
#pragma once

#include <string>
#include <vector>
#include "schemas/lib/base/ip.h"

namespace kubus::proxy {

// Returns ranges that cover the same addresses of the family and don't overlap. Empty: all
// addresses. Other texts are left out; if nothing else is given, the range has an address that no
// client has.
std::vector<std::string> disjoint_ranges(const std::vector<std::string>& ranges, ip::Family family);

}  // namespace kubus::proxy
