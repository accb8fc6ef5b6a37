#include "services/controllers/shutdowns/plan.h"

#include <algorithm>

#include "schemas/apps/v1/apps_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/lookup.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/controllers/pods.h"

namespace kubus::controllers::shutdowns {

using nodes::Shutdown;

bool is_waiting(const Object& node) {
  return nodes::announced_shutdown(node) == Shutdown::kMovingPods &&
         !nodelifecycle::is_unreachable(node) &&
         nodes::shutdown_of(node) != Shutdown::kStoppingPods;
}

Shutdown next_step(const Object& node, bool enabled, bool is_switching,
                   const std::function<bool()>& is_busy) {
  if (is_switching) return enabled ? Shutdown::kMovingPods : Shutdown::kSwitching;
  Shutdown announced = nodes::announced_shutdown(node);
  if (!enabled) return announced == Shutdown::kNone ? Shutdown::kNone : Shutdown::kDeclined;
  // A kubelet of 0.3.0 announces nothing, and neither does one that couldn't reach the store.
  if (nodelifecycle::has_stopped(node)) return Shutdown::kStoppingPods;
  if (announced == Shutdown::kNone && !nodes::is_shutting_down(node)) return Shutdown::kNone;
  return is_waiting(node) && is_busy() ? Shutdown::kMovingPods : Shutdown::kStoppingPods;
}

bool is_stuck(const Object& set, const std::vector<Object>& pods, std::string_view node) {
  bool blocked =
      status_of_condition(set.as<apps::v1::ReplicaSet>()->status(), "ReplicaFailure") == "True";
  for (const Object& pod : pods) {
    if (!active(pod) || ready(pod) || node_of(pod) == node) continue;
    if (status_of_condition(pod.as<core::v1::Pod>()->status(), "PodScheduled") != "False")
      return false;
    blocked = true;
  }
  return blocked;
}

bool awaits_copy(const pushed::Image& image, std::string_view node) {
  return image.holders.size() == 1 && image.is_held_by(node) &&
         std::ranges::any_of(image.keepers, [&](const auto& keeper) { return keeper != node; });
}

}  // namespace kubus::controllers::shutdowns
