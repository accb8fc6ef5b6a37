// The structure of a Compose file: which members a mapping has, and which of them are lists,
// mappings or single values. The translation relies on it, and checks the values themselves.
#pragma once

#include "cli/compose/report.h"

namespace kubus::cli::compose {

// Reports what doesn't fit, outside of services. Returns false if there is something.
bool check_file_shape(const Node& root, Report* report);
// The same for one service. Unknown fields of the service itself are left to the translation.
bool check_service_shape(const Node& service, const std::string& name, Report* report);

}  // namespace kubus::cli::compose
