// The causes of the problems that only routes and their requests have. Both do what find_cause()
// does.
#pragma once

#include "services/history/explanation/cause.h"

namespace kubus::explanation {

// For diagnosis::kRequestReasons. Also puts the figures into the summary.
Repair find_request_cause(Reader& reader, const Case& problem, Explanation* out);
// For Reason::kNotServed.
Repair find_refusal_cause(Reader& reader, const Case& problem, Explanation* out);

}  // namespace kubus::explanation
