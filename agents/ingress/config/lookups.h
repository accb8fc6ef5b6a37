// The maps and rules that lead from a request's host and path to its backend. Pure.
#pragma once

#include <string>

#include "agents/ingress/config/frontends.h"

namespace kubus::ingress {

// Returns the frontend's rules that set txn.backend, and adds their maps to the files.
std::string render_lookups(const Model& model, const Frontend& frontend, const Settings& settings,
                           Files* files);

}  // namespace kubus::ingress
