#include "services/history/inquiry/standby_copies.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/kinds/nodes/conditions.h"
#include "services/common/kinds/storage/old_files.h"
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

std::optional<int64_t> pool_failure_of(const Object& node) {
  const auto* status = node ? node.as<core::v1::Node>()->status() : nullptr;
  for (const auto* one : Elements(get(status, &core::v1::NodeStatus::conditions))) {
    if (text_of(one->type()) == nodes::kPoolCondition && text_of(one->status()) == "True" &&
        text_of(one->reason()) == nodes::kPoolUnusable)
      return one->last_transition_time().value_or(0);
  }
  return std::nullopt;
}

bool fails_over_by_itself(const standbys::Standby& standby) {
  const standbys::AutomaticState& automatic = standby.state.automatic;
  // An Armed one has a message only while the next failover must wait.
  if (automatic.state == standbys::Automatic::kArmed) return automatic.message.empty();
  return automatic.state == standbys::Automatic::kDue;
}

bool is_blocked_by_obstacle(const standbys::Standby& standby) {
  const standbys::State& state = standby.state;
  return state.automatic.state == standbys::Automatic::kDue && !state.obstacle.empty() &&
         state.automatic.message == state.obstacle;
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

std::string failover_advice(std::string_view node, bool needs_force) {
  return fmt::format("`{}` switches to the standbys, and loses the later writes",
                     failover_command(node, needs_force));
}

std::string failover_command(std::string_view node, bool needs_force) {
  return fmt::format("kubus node failover {}{}", node, needs_force ? " --force" : "");
}

std::string clone_command(const moves::Move& failover, std::string_view ns) {
  const std::string claim = failover.volumes.empty() ? "" : failover.volumes.front().claim;
  const std::string aside = standbys::name_of_old_files(claim, failover.standby, true);
  // The clone of an earlier failover may still exist, so this one has the name of its snapshot.
  return fmt::format("kubus volume clone {0} {1} --at {1} -n {2}", claim, aside, ns);
}

}  // namespace kubus::inquiry
