// Lets the CLI use the names of the machine agent without their namespace.
#pragma once

namespace kubus::machine {}

namespace kubus::cli {

using namespace machine;  // NOLINT(google-build-using-namespace)

}  // namespace kubus::cli
