#include "services/common/kinds/nodes/shutdown.h"

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"

namespace kubus::nodes {
namespace {

Shutdown step_in_condition(const Object& node, std::string_view type) {
  const auto* status = node ? node.as<core::v1::Node>()->status() : nullptr;
  for (const auto* condition : Elements(get(status, &core::v1::NodeStatus::conditions))) {
    if (text_of(condition->type()) != type) continue;
    for (Shutdown step : {Shutdown::kDeclined, Shutdown::kSwitching, Shutdown::kMovingPods,
                          Shutdown::kStoppingPods}) {
      if (text_of(condition->reason()) == reason_of(step)) return step;
    }
  }
  return Shutdown::kNone;
}

}  // namespace

std::string_view reason_of(Shutdown step) {
  switch (step) {
    case Shutdown::kDeclined:
      return "PodsStay";
    case Shutdown::kSwitching:
      return "SwitchingClaims";
    case Shutdown::kMovingPods:
      return "MovingPods";
    case Shutdown::kStoppingPods:
      return "StoppingPods";
    case Shutdown::kNone:
      break;
  }
  return "NoShutdown";
}

Shutdown announced_shutdown(const Object& node) {
  return step_in_condition(node, "Ready");
}

Shutdown recorded_shutdown(const Object& node) {
  return step_in_condition(node, kMachineShuttingDown);
}

Shutdown shutdown_of(const Object& node) {
  Shutdown recorded = recorded_shutdown(node);
  if (recorded == Shutdown::kNone) return recorded;
  const auto* status = node.as<core::v1::Node>()->status();
  bool is_away = status_of_condition(status, "Ready") == "Unknown" ||
                 status_of_condition(status, "MachineUnreachable") == "True";
  return is_away || announced_shutdown(node) != Shutdown::kNone ? recorded : Shutdown::kNone;
}

bool is_shutting_down(const Object& node) {
  Shutdown step = shutdown_of(node);
  return step == Shutdown::kMovingPods || step == Shutdown::kStoppingPods;
}

}  // namespace kubus::nodes
