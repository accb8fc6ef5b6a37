// The commit from which this program was built.
#pragma once

#include <string_view>

namespace kubus::cli {

// The main() of `kubus` sets it, so a new commit changes no library and no other program.
inline std::string_view built_commit = "unknown";

}  // namespace kubus::cli
