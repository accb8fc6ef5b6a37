// Stages incidents with the culprit's writes under Guards, and reports which are reverted.
#pragma once

#include "tests/incidents/text.h"

namespace kubus::incidents {

// Prints "NAME reverted" or "NAME not" for each row with a culprit, and the totals. An incident
// counts as reverted if a Guard has reverted a write, and the application works again.
void judge_guards(const json::object& common, const json::object& table, bool verbose);

}  // namespace kubus::incidents
