// Choices between backends by more than host and path. Pure.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agents/ingress/routing/model.h"

namespace kubus::ingress {

// The lines of a frontend that replace a choice in the variable txn.backend by a backend.
// `target_of` returns the variable's value for an option.
std::string render_choices(const std::map<std::string, std::vector<Option>>& choices,
                           const std::function<std::string(const Option&)>& target_of);

}  // namespace kubus::ingress
