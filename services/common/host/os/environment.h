// Reads the environment of this process.
#pragma once

#include <cstdlib>
#include <string>

namespace kubus {

// Returns "" if the variable isn't set.
inline std::string environment_value(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

}  // namespace kubus
