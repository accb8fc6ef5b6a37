#pragma once

#include <cstdlib>
#include <string>

namespace kubus {

// Returns the folder of the time zone database: TZDIR, or the system's.
inline std::string zoneinfo_folder() {
  const char* given = std::getenv("TZDIR");
  return given != nullptr && *given != '\0' ? given : "/usr/share/zoneinfo";
}

}  // namespace kubus
