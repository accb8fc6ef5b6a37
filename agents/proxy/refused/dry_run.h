// Dry runs for dataplanes that have none.
#pragma once

#include <functional>

#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"

namespace kubus::proxy {

// Runs the job on a worker, in a new, empty network namespace, which then ends with all its rules.
// `done` runs on the loop. kUnavailable: the kernel refuses the namespace.
void run_in_scratch_network(bus::Workers& workers, std::function<Status()> job,
                            std::function<void(Status)> done);

}  // namespace kubus::proxy
