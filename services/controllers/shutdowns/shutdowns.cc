// Answers a kubelet that announces its machine's shutdown, and reports when nothing is left to wait
// for. Other controllers act on the answer: they taint the node, replace its Pods and take them out
// of Services. Loop thread only.
#include <algorithm>
#include <set>

#include "bus/kit/reconciler.h"
#include "services/controllers/controller.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/controllers/pods.h"
#include "services/controllers/replicaset/stranded.h"
#include "services/controllers/shutdowns/plan.h"
#include "services/controllers/shutdowns/switches.h"
#include "services/controllers/values.h"

namespace kubus::controllers::shutdowns {
namespace {

using nodes::Shutdown;

// A move is rare and short, so it is polled instead of following all that it depends on.
constexpr bus::Duration kMoveRecheck = std::chrono::milliseconds(200);

const char* message_of(Shutdown step) {
  switch (step) {
    case Shutdown::kDeclined:
      return "The setting movePodsAtShutdown is off";
    case Shutdown::kSwitching:
      return "Claims with an automatic failover switch to their standbys first";
    case Shutdown::kMovingPods:
      return "Pods that may run twice get ready on other nodes first";
    case Shutdown::kStoppingPods:
      return "Services avoid its Pods until the machine returns";
    case Shutdown::kNone:
      break;
  }
  return "No shutdown moves its Pods";
}

}  // namespace

class Shutdowns : public Controller {
 public:
  explicit Shutdowns(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(std::move(fence));
  }

 private:
  void on_settings(const kit::Informer::Change& change);
  void reconcile(kit::Pass& pass);
  bool awaits_pods(std::string_view node) const;
  bool awaits_images(std::string_view node) const;

  bus::Ports ports_;
  kit::Informer &nodes_, &sets_, &deployments_, &images_, &settings_;
  ObjectIndex& pods_;
  kit::Reconciler reconciler_;
  Switches switches_;
  bool enabled_ = false;
};

Shutdowns::Shutdowns(Shared& shared)
    : ports_(shared.ports),
      nodes_(shared.informers.of("", "nodes")),
      sets_(shared.informers.of("apps", "replicasets")),
      deployments_(shared.informers.of("apps", "deployments")),
      images_(shared.informers.of("kubus.io", "pushedimages")),
      settings_(shared.informers.of("kubus.io", "clustersettings")),
      pods_(shared.informers.index("", "pods")),
      reconciler_(
          shared.ports, shared.client, {.name = "shutdowns"},
          {&nodes_, &sets_, &deployments_, &images_, &settings_, &shared.informers.of("", "pods")},
          [this](kit::Pass& pass) { reconcile(pass); }),
      switches_(shared, reconciler_) {
  nodes_.on_change([this](const kit::Informer::Change& c) {
    if (c.now) reconciler_.add(std::string(c.now.name()), revision_of(c));
  });
  settings_.on_change([this](const kit::Informer::Change& c) { on_settings(c); });
}

void Shutdowns::on_settings(const kit::Informer::Change& change) {
  bool enabled = change.now && flag_in(part_of(change.now, "spec"), "movePodsAtShutdown");
  if (std::exchange(enabled_, enabled) == enabled) return;
  for (const auto& [key, node] : nodes_.all()) reconciler_.add(key.second, revision_of(change));
}

void Shutdowns::reconcile(kit::Pass& pass) {
  Object node = nodes_.find("", pass.key());
  if (!node) return;
  Shutdown step = next_step(node, enabled_, switches_.advance(pass, node),
                            [&] { return awaits_pods(node.name()) || awaits_images(node.name()); });
  if (step == Shutdown::kMovingPods || step == Shutdown::kSwitching) pass.again_after(kMoveRecheck);
  if (step == nodes::recorded_shutdown(node)) return;
  bool is_true = step == Shutdown::kMovingPods || step == Shutdown::kStoppingPods;
  auto change = nodelifecycle::with_patch(
      {is_true, std::string(nodes::reason_of(step)), message_of(step), ""}, node,
      nodes::kMachineShuttingDown, ports_.clock.wall_seconds());
  pass.merge_patch(node.key(), std::move(change.status_patch), "status", node.uid(),
                   node.revision());
}

// A ReplicaSet deletes a Pod when its replacement is ready. A Pod that isn't ready serves nobody.
bool Shutdowns::awaits_pods(std::string_view node) const {
  std::set<std::string> keys;
  for (const Object& pod : pods_.on_node(node)) {
    if (active(pod) && ready(pod) && replicaset::may_move(pod))
      keys.insert(controller_key(pod, *sets_.options().kind));
  }
  return std::ranges::any_of(keys, [&](const std::string& key) {
    Object set = find(sets_, key);
    return set && replicaset::may_run_twice(set, deployments_) &&
           !is_stuck(set, pods_.owned_by(set.uid()), node);
  });
}

bool Shutdowns::awaits_images(std::string_view node) const {
  return std::ranges::any_of(images_.all(), [&](const auto& entry) {
    return awaits_copy(pushed::Image::of(entry.second), node);
  });
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Shutdowns>(shared);
}

}  // namespace kubus::controllers::shutdowns
