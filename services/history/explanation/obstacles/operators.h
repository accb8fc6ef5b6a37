// Explanations that lead through custom objects: to what one names, down to what an operator has
// created for one, and up from an operator's write to the change that asked for it.
#pragma once

#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// Returns the problem of an object that a custom object owns, directly or through others. Those of
// built-in kinds come first, as they say more; then the farthest.
std::optional<diagnosis::Finding> problem_below(Reader& reader, const ObjectKey& owner);

// Returns the problem that a custom object's finding follows from: of an object that it owns or
// names. `asked`: the subject of the answer, to which a reference must not lead back.
std::optional<diagnosis::Finding> root_of_custom(Reader& reader, const diagnosis::Finding& finding,
                                                 const ObjectKey& asked);

// As find_cause(), for a custom object that has failed: the change, of it or of an object that it
// names, that the operator's message points at.
Repair find_custom_cause(Reader& reader, const Case& problem, Explanation* out);

// If a program made the cause after a change of the custom object that owns what it wrote, makes
// that change the cause: the operator would repeat a write that is undone.
void blame_custom_owner(Reader& reader, Explanation* out, Repair* repair);

}  // namespace kubus::explanation
