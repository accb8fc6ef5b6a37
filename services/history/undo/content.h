// The steps of an undo for what the causes of changes don't show: the content of a deleted
// Namespace or CustomResourceDefinition, and the rollout history of deleted workloads.
#pragma once

#include <string>
#include <vector>

#include "services/history/inquiry/source.h"
#include "services/history/undo/step.h"

namespace kubus::undo {

// Returns the steps that restore the objects of a Namespace as they were at `at`. A kind that can't
// be read gets a lost step with the name "*".
Result<std::vector<UndoStep>> plan_content(inquiry::Source& source, const std::string& ns,
                                           Revision at);

// Turns the deletion of a Namespace into a lost step if that would delete more than `steps` do.
Status spare_namespaces(inquiry::Source& source, std::vector<UndoStep>* steps);

// Returns the objects of the kind that a CustomResourceDefinition defined at `at` (0: now).
Result<std::vector<Object>> instances_of(inquiry::Source& source, const ObjectKey& definition,
                                         Revision at);

// As spare_namespaces(), for CustomResourceDefinitions.
Status spare_definitions(inquiry::Source& source, std::vector<UndoStep>* steps);

// Returns the steps that restore the ReplicaSets and ControllerRevisions that the workloads which
// `steps` create in a Namespace had at `at`. They return without an owner, and the new workload
// adopts them.
Result<std::vector<UndoStep>> plan_rollouts(inquiry::Source& source, const std::string& ns,
                                            Revision at, const std::vector<UndoStep>& steps);

}  // namespace kubus::undo
