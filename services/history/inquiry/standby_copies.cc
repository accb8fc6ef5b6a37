#include "services/history/inquiry/standby_copies.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/people.h"

namespace kubus::inquiry {

Result<std::vector<Object>> read_standbys(Source& source, const std::string& ns, Revision at) {
  auto all = read_objects(source, {&standbys::kind(), ns, {}}, "", "", at);
  if (!all && (all.error().code == Code::kForbidden || all.error().code == Code::kNotFound))
    return std::vector<Object>();
  return all;
}

bool is_node_down(const Object& node) {
  if (!node) return true;
  const auto* status = node.as<core::v1::Node>()->status();
  return status_of_condition(status, "Ready") != "True" ||
         status_of_condition(status, "MachineUnreachable") == "True";
}

std::string age_of_copy(const standbys::State& state, int64_t now_ns) {
  constexpr int64_t kExactSeconds = 120;
  if (state.phase == standbys::Phase::kCurrent)
    return fmt::format("less than {} seconds old", standbys::kCurrentSeconds);
  const int64_t seconds = std::max<int64_t>(now_ns / std::nano::den - state.copy_time, 0);
  if (seconds < kExactSeconds)
    return fmt::format("{} second{} old", seconds, seconds == 1 ? "" : "s");
  return "from " + time_ago(state.copy_time * std::nano::den, now_ns);
}

std::string standby_sentence(const standbys::Standby& standby, int64_t now_ns) {
  if (standby.target.empty()) return "Its standby has no node";
  if (!standby.state.has_copy())
    return "Its standby on " + standby.target + " has no complete copy";
  return fmt::format("Its standby on {} has a copy that is {}", standby.target,
                     age_of_copy(standby.state, now_ns));
}

std::string failover_advice(std::string_view node) {
  return fmt::format(
      "`kubus node failover {}` switches to the standbys, and loses the later writes", node);
}

}  // namespace kubus::inquiry
