// Reads and atomically replaces small files.
#pragma once

#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus {

// Of files that hold a key or a password.
inline constexpr int kSecretMode = 0600;

// Errors name the path and the system's reason.
Result<std::string> read_file(const std::string& path);
// Writes a temporary file, syncs and renames it. `mode`: kSecretMode for secrets.
Status write_file(const std::string& path, std::string_view content, int mode = 0644);
Status make_directories(const std::string& path, int mode = 0755);
bool exists(const std::string& path);

}  // namespace kubus
