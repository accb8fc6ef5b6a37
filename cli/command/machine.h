// Lets the CLI use the names of the machine agent, inquiries and undo without their namespace.
#pragma once

namespace kubus::inquiry {}
namespace kubus::machine::commands {}
namespace kubus::undo {}

namespace kubus::cli {

using namespace inquiry;            // NOLINT(google-build-using-namespace)
using namespace machine;            // NOLINT(google-build-using-namespace)
using namespace machine::commands;  // NOLINT(google-build-using-namespace)
using namespace undo;               // NOLINT(google-build-using-namespace)

}  // namespace kubus::cli
