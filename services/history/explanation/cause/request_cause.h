// Decides what has made requests or calls fail while their Pods run.
#pragma once

#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// As find_cause().
Repair find_request_cause(Reader& reader, const Case& problem, Explanation* out);

}  // namespace kubus::explanation
