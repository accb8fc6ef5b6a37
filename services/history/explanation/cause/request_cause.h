// Decides what has made requests or calls fail while their Pods run.
#pragma once

#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// Both as find_cause(). A cause that comes with Repair::root holds only if that root has none.
Repair find_request_cause(Reader& reader, const Case& problem, Explanation* out);
// Begins at the failing calls of the problem's workload; nullopt if none are measured.
std::optional<Repair> find_call_cause(Reader& reader, const Case& problem, Explanation* out);

}  // namespace kubus::explanation
