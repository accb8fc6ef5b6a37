// The steps of `kubus undo` for what the causes of changes don't show: the content of a deleted
// Namespace, the rollout history of deleted workloads, and the volumes of deleted claims.
#pragma once

#include <string>
#include <vector>

#include "services/common/inquiry/source.h"
#include "services/common/undo/step.h"

namespace kubus::inquiry {

// Returns the steps that restore the objects of a Namespace as they were before its deletion began.
// `deletion`: a revision at which it was terminating or was deleted.
Result<std::vector<UndoStep>> plan_content(Source& source, const ObjectKey& ns, Revision deletion);

// Returns the steps that restore the ReplicaSets and ControllerRevisions of the workloads that
// `steps` create in a Namespace. They return without an owner, and the new workload adopts them.
// `deletion`: the workloads' deletion or, with `whole`, that of the Namespace, as in
// plan_content().
Result<std::vector<UndoStep>> plan_rollouts(Source& source, const ObjectKey& ns, Revision deletion,
                                            bool whole, const std::vector<UndoStep>& steps);
// Returns a step that only reports the loss of rollout history. The workload returns without it.
UndoStep without_rollouts(ObjectKey key, const std::string& why);

}  // namespace kubus::inquiry
