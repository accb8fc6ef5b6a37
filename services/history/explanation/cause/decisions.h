// The decisions that an explanation repeats, with the code that made them. Each Check has as inputs
// the objects that bear on it and may have changed in `period`.
#pragma once

#include "services/history/explanation/record/scene.h"
#include "services/history/explanation/record/suspects.h"

namespace kubus::explanation {

// Whether all Pods that the workload lacks fit on the nodes.
Check placement_check(Reader& reader, const Case& problem, Period period);
// Whether quotas, limit ranges, Pod security and admission policies accept them.
Check admission_check(Reader& reader, const Case& problem, Period period);
// Whether the Pods' account may do what the clues report as forbidden. If they don't name the
// access: all that it was permitted to do in `period`.
Check permission_check(Reader& reader, const Case& problem, Period period);

// Whether the Service exists, selects the workload that it led to, and has a port of it. With a
// caller, also whether the NetworkPolicies of both ends admit that workload.
Check service_check(Reader& reader, const ObjectKey& service,
                    const std::optional<ObjectKey>& caller, Period period);
// Whether NetworkPolicies let the workload reach an address; "": any address. `port` 0: any port.
Check egress_check(Reader& reader, const ObjectKey& caller, const std::string& address, int port,
                   Period period);
// Returns a sentence if the caller's namespace is confined, and no NetworkPolicy that the reader
// sees opens the Service to it; otherwise "".
std::string confinement_note(Reader& reader, const ObjectKey& caller, const ObjectKey& service);

}  // namespace kubus::explanation
