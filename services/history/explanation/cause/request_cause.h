// Gathers the evidence about requests or calls that fail while their Pods run.
#pragma once

#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// Both also describe the failure: its path, place, measurements and errors.
Evidence evidence_of_requests(Reader& reader, const Case& problem, Explanation* out);
// Begins at the failing calls of the problem's workload; nullopt if none are measured.
std::optional<Evidence> evidence_of_calls(Reader& reader, const Case& problem, Explanation* out);

}  // namespace kubus::explanation
