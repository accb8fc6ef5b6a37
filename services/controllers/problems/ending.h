// How the controllers delete a Problem. Subscribers read a plain deletion by them as a recovery.
#pragma once

#include "bus/kit/reconciler.h"
#include "services/common/kinds/subscriptions/problems.h"

namespace kubus::controllers::problems {

// Records the ending in the Problem's last version, which the event of the deletion carries.
void end_problem(kit::Pass& pass, const Object& problem, subscriptions::Ending ending);

}  // namespace kubus::controllers::problems
