// Tries the steps of `up` before any is sent.
#pragma once

#include "cli/compose/phases.h"

namespace kubus::cli::compose {

// Returns what each step would do. The error names the line of the step that would be refused.
Result<Trials> try_steps(Session& session, const Place& place, ReleaseSteps* steps);

// Warns about each service that gets the images again that an undo or a Guard has taken from it.
void warn_of_undone_images(Session& session, const ReleaseSteps& steps);

}  // namespace kubus::cli::compose
