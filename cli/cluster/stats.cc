#include "cli/cluster/stats.h"

namespace kubus::cli {

Result<usage::Stats> request_stats(Session& session, const std::string& component,
                                   const std::vector<std::string>& instances,
                                   std::chrono::seconds timeout) {
  std::optional<usage::Stats> out;
  usage::StatsRequest request(session.host().ports(), session.client(), {component, instances, {}},
                              timeout, [&out](usage::Stats stats) { out = std::move(stats); });
  if (!session.run_until([&] { return out.has_value(); }))
    return Error(Code::kTimeout, "interrupted");
  return *std::move(out);
}

}  // namespace kubus::cli
