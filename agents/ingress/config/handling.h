// Changes of requests and responses. Pure.
#pragma once

#include <string>

#include "agents/ingress/config/files.h"
#include "agents/ingress/routing/model.h"

namespace kubus::ingress {

// The lines of a backend, before its servers.
std::string render_handling(const Handling& handling, const Settings& settings);
// Whether its scripts protect its path, or test the decoded path in txn.plain.
bool has_path_conditions(const Handling& handling);

}  // namespace kubus::ingress
