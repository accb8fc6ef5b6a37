// Where tests find their data.
#pragma once

#include <string>

namespace kubus {

// Returns the absolute path of a file of this checkout. It is a function, because a path in a macro
// would keep the compiler cache from serving other checkouts.
std::string source_path(const std::string& from_root);

}  // namespace kubus
