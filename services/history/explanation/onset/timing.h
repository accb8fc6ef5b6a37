// The changes on the path of bad requests, judged by when they took effect and which Pods have
// them. The wording of errors plays no part here.
#pragma once

#include "services/history/explanation/place/request_path.h"
#include "services/history/explanation/record/suspects.h"

namespace kubus::explanation {

// False for labels, for annotations that no Ingress reads, and for more replicas.
bool can_touch_requests(const ObjectKey& object, const inquiry::FieldChange& field);

// Whether a rollout leaves the workload without a Pod for a while.
bool stops_first(const Object& workload);

// Each has its evidence or alibi. kPlausible: its effect may have come late. kDiffers: it took
// effect between the last good requests and the first bad ones. Appends the inputs to `checked`.
std::vector<Suspect> changes_on_path(Reader& reader, const RequestPath& path,
                                     std::vector<ObjectKey>* checked);

}  // namespace kubus::explanation
