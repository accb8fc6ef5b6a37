// Owners and dependents in an undo. A restored object has a new uid, so its dependents need new
// references.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "services/history/inquiry/source.h"
#include "services/history/undo/step.h"

namespace kubus::undo {

using DeletedObjects = std::map<std::string, ObjectKey>;  // by uid

// Returns the steps for the objects that had one of `deleted` as an owner at `at`, directly or not,
// and that no controller creates again. Appends the resources that the reader may not list to
// `unchecked`.
Result<std::vector<UndoStep>> plan_dependents(inquiry::Source& source, DeletedObjects deleted,
                                              Revision at, std::vector<std::string>* unchecked);

// Makes the step refer to those of its `owners` that exist now: adds them to a creation, or turns a
// step without action into a patch. Clears `owners` if all exist.
Status link_owners(inquiry::Source& source, UndoStep* step);

}  // namespace kubus::undo
