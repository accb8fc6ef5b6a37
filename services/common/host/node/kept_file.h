// Files that an agent keeps for a start without a bus.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

// Replaces a file atomically. Only its owner may read it.
Status replace_file(const std::string& path, std::string_view content);
// The same with a checksum, for read_kept_file().
Status write_kept_file(const std::string& path, std::string_view content);
// nullopt: there is no undamaged file of up to `max_bytes`.
std::optional<std::string> read_kept_file(const std::string& path, uintmax_t max_bytes);

}  // namespace kubus::agents
