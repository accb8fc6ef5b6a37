// Lets the CLI use the names of the machine agent and of inquiries without their namespace.
#pragma once

namespace kubus::inquiry {}
namespace kubus::machine::commands {}

namespace kubus::cli {

using namespace inquiry;            // NOLINT(google-build-using-namespace)
using namespace machine;            // NOLINT(google-build-using-namespace)
using namespace machine::commands;  // NOLINT(google-build-using-namespace)

}  // namespace kubus::cli
