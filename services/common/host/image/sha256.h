#pragma once

#include <string>

namespace kubus::agents {

// In lower case hexadecimal digits.
std::string sha256(const std::string& text);

}  // namespace kubus::agents
