// Whether this machine's gateway can use the providers of single sign-on.
#pragma once

#include <optional>

#include "agents/machine/commands/doctor/checks.h"

namespace kubus::machine::commands {

// Has the gateway fetch the providers' keys. Returns nullopt without single sign-on.
std::optional<Check> check_providers(const Layout& layout, const ClusterConfig& config);

}  // namespace kubus::machine::commands
