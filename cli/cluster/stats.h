// Statistics that components return on request.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "cli/command/session.h"
#include "services/common/kinds/usage/stats.h"

namespace kubus::cli {

// Requests the statistics of these instances of a component and returns them by instance, without
// those that haven't answered within `timeout`. kTimeout: the user interrupted. kForbidden: a
// gateway refused `scope` (see usage::StatsRequest).
Result<usage::Stats> request_stats(Session& session, const std::string& component,
                                   const std::vector<std::string>& instances,
                                   std::chrono::seconds timeout, const std::string& scope = "");

}  // namespace kubus::cli
