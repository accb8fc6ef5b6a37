// Deletes the AddressSets of fenced Pods (kinds/policy/fenced_pods.h). Loop thread only.
#include <algorithm>

#include "bus/kit/reconciler.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/fenced_pods.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/controllers/controller.h"
#include "services/controllers/nodelifecycle/plan.h"

namespace kubus::controllers::fencedpods {
namespace {

// `object`: a LocalSnapshot or a Pod. A node sets the old files aside only after the Pod's last
// process. Another Pod can get the address from a foreign network plugin, or after a restore.
bool proves_end(const policy::FencedPod& fenced, const Object& object) {
  if (object.kind() == snapshots::kind()) {
    const snapshots::Snapshot snapshot(object);
    return !fenced.is_of_operator && snapshot.id == fenced.standby &&
           snapshot.node == fenced.node && snapshot.phase == snapshots::Phase::kReady;
  }
  return object.uid() != fenced.uid &&
         std::ranges::any_of(fenced.addresses, [&](const ip::Address& address) {
           return pods::address_of(object, address.family) == ip::text_of(address);
         });
}

class FencedPods final : public Controller {
 public:
  explicit FencedPods(Shared& shared)
      : sets_(shared.informers.of("kubus.io", "addresssets")),
        nodes_(shared.informers.of("", "nodes")),
        pods_(shared.informers.of("", "pods")),
        snapshots_(shared.informers.of("kubus.io", "localsnapshots")),
        reconciler_(shared.ports, shared.client, {.name = "fencedpods"},
                    {&sets_, &nodes_, &pods_, &snapshots_},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    sets_.on_change([this](const kit::Informer::Change& c) {
      if (c.before) fenced_.erase(key_of(c.before));
      if (const auto fenced = policy::read_fenced_set(c.now)) {
        fenced_.emplace(key_of(c.now), *fenced);
        reconciler_.add(key_of(c.now), revision_of(c));
      }
    });
    nodes_.on_change([this](const kit::Informer::Change& c) {
      if (c.now && !(c.before && nodelifecycle::is_unreachable(c.before))) return;
      for (const auto& [key, fenced] : fenced_) reconciler_.add(key, revision_of(c));
    });
    for (kit::Informer* witnesses : {&pods_, &snapshots_}) {
      witnesses->on_change([this](const kit::Informer::Change& c) {
        for (const auto& [key, fenced] : fenced_) {
          if (c.now && proves_end(fenced, c.now)) reconciler_.add(key, revision_of(c));
        }
      });
    }
  }
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void reconcile(kit::Pass& pass) {
    const Object set = find(sets_, pass.key());
    const auto fenced = policy::read_fenced_set(set);
    if (!fenced) return;
    auto is_proof = [&pod = *fenced](const auto& entry) { return proves_end(pod, entry.second); };
    const Object node = nodes_.find("", fenced->node);
    const bool has_returned =
        node && fenced->is_of_operator && !nodelifecycle::is_unreachable(node);
    // No route leads to a removed node, and the next node may get its range.
    if (!node || has_returned || std::ranges::any_of(snapshots_.all(), is_proof) ||
        std::ranges::any_of(pods_.all(), is_proof))
      pass.remove(set.key(), set.uid());
  }

  kit::Informer &sets_, &nodes_, &pods_, &snapshots_;
  std::map<std::string, policy::FencedPod> fenced_;  // by the key of the set
  kit::Reconciler reconciler_;
};

}  // namespace

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<FencedPods>(shared);
}

}  // namespace kubus::controllers::fencedpods
