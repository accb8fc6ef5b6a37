// The steps of an undo that give restored claims their former volumes.
#pragma once

#include <vector>

#include "services/history/inquiry/source.h"
#include "services/history/undo/step.h"

namespace kubus::undo {

// Returns the step that frees a volume for its former claim, which `claim` creates again. If the
// volume is gone or taken, changes `claim` to get a new one. `volume`: its current value, or null.
UndoStep plan_binding(const ObjectKey& key, const boost::json::value& volume, UndoStep* claim);

// Binds the claims that `steps` create to their former volumes, kept or retained, or marks their
// data as lost.
Status plan_volumes(inquiry::Source& source, std::vector<UndoStep>* steps);

}  // namespace kubus::undo
