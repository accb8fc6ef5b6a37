// Dry runs for dataplanes that have none.
#pragma once

#include <functional>

#include "schemas/lib/base/result.h"

namespace kubus::proxy {

// Runs the job with the calling thread in a new, empty network namespace, which then ends with all
// its rules. kUnavailable: the kernel refuses the namespace.
Status in_scratch_network(const std::function<Status()>& job);

}  // namespace kubus::proxy
