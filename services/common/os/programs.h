// Finds programs.
#pragma once

#include <string>

namespace kubus {

// The path of an executable: in this program's directory, else on PATH; "" if it isn't found.
std::string find_program(const std::string& name);

}  // namespace kubus
