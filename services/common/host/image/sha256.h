#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

// In lower case hexadecimal digits.
std::string sha256(const std::string& text);
Result<std::string> sha256_of_file(const std::string& path);

}  // namespace kubus::agents
