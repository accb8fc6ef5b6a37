// Joins the suspects into releases, and dates each against the failure.
#pragma once

#include "services/history/explanation/rank/weights.h"

namespace kubus::explanation {

// Returns a candidate for each command that made a suspect without an alibi. `asked`: the object
// whose requests show when the application worked.
std::vector<Candidate> releases_among(Reader& reader, const Case& problem, const ObjectKey& asked,
                                      const std::vector<Suspect>& suspects);

}  // namespace kubus::explanation
