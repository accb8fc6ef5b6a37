// The steps of `kubus undo` for what the causes of changes don't show: the content of a deleted
// Namespace, and the volumes of deleted claims.
#pragma once

#include <vector>

#include "cli/history/undo_step.h"
#include "cli/session.h"

namespace kubus::cli {

// Returns the steps that restore the objects of a Namespace as they were before its deletion began.
// `deletion`: a revision at which it was terminating or was deleted.
Result<std::vector<UndoStep>> plan_content(Session& session, const ObjectKey& ns,
                                           Revision deletion);

// Binds the claims that `steps` create to their former volumes, or marks their data as lost.
Status plan_volumes(Session& session, std::vector<UndoStep>* steps);

}  // namespace kubus::cli
