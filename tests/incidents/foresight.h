// Counts the incidents that `kubus plan` foresees.
#pragma once

#include "tests/incidents/text.h"

namespace kubus::incidents {

// Stages each incident that has a culprit, and plans each write that its `cause` names before that
// is made. Prints a line for each incident, and the totals. Returns the exit code: 1 if a step or a
// plan has failed.
int foresee(const json::object& common, const json::object& table);

}  // namespace kubus::incidents
