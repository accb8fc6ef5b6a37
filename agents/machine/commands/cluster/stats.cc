#include "agents/machine/interface/local_cluster.h"

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"

namespace kubus::machine::commands {

Result<usage::Stats> request_stats(Session& session, const std::string& component,
                                   const std::vector<std::string>& instances,
                                   std::chrono::seconds timeout, const std::string& scope) {
  std::optional<usage::Stats> out;
  usage::StatsRequest request(session.host().ports(), session.client(),
                              {component, instances, {}, scope}, timeout,
                              [&out](usage::Stats stats) { out = std::move(stats); });
  if (!session.run_until([&] { return out.has_value(); }))
    return Error(Code::kTimeout, "interrupted");
  for (const auto& [instance, answer] : *out) {
    if (session.is_remote() && !text_in(answer, "error").empty())
      return Error(Code::kForbidden, printable(text_in(answer, "error")));
  }
  return *std::move(out);
}

}  // namespace kubus::machine::commands
