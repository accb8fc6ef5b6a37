// The overview and the timeline. The store computes them from its outline of the history, with the
// reader's rights.
#pragma once

#include "services/gateway/history/routes.h"

namespace kubus::gateway::history {

Route overview_route();
Route timeline_route();

}  // namespace kubus::gateway::history
