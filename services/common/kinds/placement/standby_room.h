// The room that Pods get on the node of their standby, when their claims switch to it. Nothing is
// reserved before that. The scheduler and the checks of a switch share this rule. Pure.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "services/common/kinds/placement/model/snapshot.h"

namespace kubus::scheduler {

// In the condition DisruptionTarget of a victim.
inline constexpr const char* kPreemptedForStandby =
    "default-scheduler: preempting for a pod whose claim has switched to its standby";

// The second is the last resort: a confined namespace can't block a neighbour's failover.
enum class Yielding : uint8_t { kStateless, kAlsoConfined };

// Returns the node's Pods that may be preempted for a Pod of that namespace and priority, also if
// they terminate already. Those with a higher priority stay. A confined namespace gets only its own
// Pods, and its priorities count only within it.
std::vector<const Snapshot::Entry*> yielding_to_standby(
    const Snapshot& snapshot, Row row, Yielding which, std::string_view ns, int32_t priority,
    const std::function<bool(std::string_view ns)>& is_confined);

}  // namespace kubus::scheduler
