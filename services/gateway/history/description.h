// The OpenAPI 3.0 document of the history's routes.
#pragma once

#include <string>
#include <string_view>

namespace kubus::gateway::history {

constexpr std::string_view kDescriptionPath = "/history/v1/openapi.json";

const std::string& description();

}  // namespace kubus::gateway::history
