// What the measured calls say for and against the changes on a path.
#pragma once

#include "services/history/explanation/place/request_path.h"
#include "services/history/explanation/record/clues.h"

namespace kubus::explanation {

// Raises the suspects that fit the way in which the path's last call fails, and adds those that
// repeated decisions and other callers show. A change that is at neither end of that call, with no
// more evidence than its time, gets Strength::kNone. `clues`: of the new errors at these ends.
// A load without a change is added to `measured`.
void weigh_by_calls(Reader& reader, CallGraph& graph, const RequestPath& path, const Clues& clues,
                    std::vector<Suspect>* suspects, Explanation* out);

}  // namespace kubus::explanation
