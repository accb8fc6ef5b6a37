// Evicts the Pods of guests that a later change has made unfit for them, such as a NetworkPolicy.
// No disruption budget delays that, because a protection is missing meanwhile. Also deletes the
// Pods that have an address from an earlier Node of the same name. Loop thread only.
#include <set>

#include "bus/kit/reconciler.h"
#include "bus/kit/recorder.h"
#include "services/common/host/node/pod_range.h"
#include "services/common/kinds/guests/limits.h"
#include "services/common/kinds/pods/pods.h"
#include "services/controllers/controller.h"
#include "services/controllers/nodelifecycle/eviction.h"
#include "services/controllers/pods.h"

namespace kubus::controllers::guestpods {

class GuestPods : public Controller {
 public:
  explicit GuestPods(Shared& shared)
      : shared_(shared),
        pods_(shared.informers.of("", "pods")),
        nodes_(shared.informers.of("", "nodes")),
        bound_(shared.informers.index("", "pods")),
        recorder_(shared.ports, shared.client, {.component = "node-controller"}),
        reconciler_(shared.ports, shared.client, {.name = "guestpods"}, {&pods_, &nodes_},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    nodes_.on_change([this](const auto& change) { on_node(change); });
    pods_.on_change([this](const kit::Informer::Change& change) {
      if (is_on_guest(change.now)) reconciler_.add(key_of(change.now), revision_of(change));
    });
    for (const schema::KindInfo* kind : guests::Cluster::kinds()) {
      kit::Informer& informer = shared.informers.of(kind->group, kind->resource);
      reconciler_.follow(informer);
      informer.on_change([this](const kit::Informer::Change& change) {
        for (const std::string& guest : guests_) add_pods(guest, change);
      });
    }
  }
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  bool is_on_guest(const Object& pod) const { return pod && guests_.contains(node_of(pod)); }

  void on_node(const kit::Informer::Change& change) {
    if (change.now && guests::is_guest(change.now)) {
      const bool has_new_range =
          change.before && change.before.field("spec.podCIDR") != change.now.field("spec.podCIDR");
      if (guests_.emplace(change.now.name()).second || has_new_range)
        add_pods(change.now.name(), change);
    } else if (change.before) {
      guests_.erase(std::string(change.before.name()));
    }
  }

  void add_pods(std::string_view guest, const kit::Informer::Change& change) {
    if (!change.now) return;
    for (const Object& pod : bound_.on_node(guest)) {
      if (change.now.ns().empty() || change.now.ns() == pod.ns())
        reconciler_.add(key_of(pod), revision_of(change));
    }
  }

  bool is_outside_range(const Object& pod) const {
    const Object node = nodes_.find("", node_of(pod));
    if (!node) return false;
    const auto range = agents::pod_range_of(node, ip::Family::kV4);
    const auto address = ip::parse_address(kubus::pods::address_of(pod, ip::Family::kV4));
    return range && address && !range->contains(*address) && guests::Needs::of(pod).has_own_network;
  }

  void reconcile(kit::Pass& pass) {
    const Object pod = find(pods_, pass.key());
    if (!is_on_guest(pod)) return;
    // The store refuses each report with that address, so the kubelet couldn't finish a deletion.
    if ((active(pod) || pod.terminating()) && is_outside_range(pod)) {
      recorder_.warning(pod, guests::kEvictionReason,
                        "its address isn't in the guest's new Pod range", "", pass.cause());
      return pass.remove(pod.key(), pod.uid(), /*grace_seconds=*/0);
    }
    if (!active(pod)) return;
    auto cache_of = [this](const schema::KindInfo& kind) -> const storage::Objects& {
      return shared_.informers.of(kind.group, kind.resource).all();
    };
    auto why = guests::obstacle_of(guests::Needs::of(pod), guests::Cluster::in_caches(cache_of));
    if (!why) return;
    recorder_.warning(pod, guests::kEvictionReason, why->text(), "", pass.cause());
    pass.send(nodelifecycle::eviction_request(
        pod, {nodelifecycle::disruption_condition(guests::kEvictionReason, why->text())},
        shared_.ports.clock.wall_seconds()));
  }

  Shared& shared_;
  kit::Informer& pods_;
  kit::Informer& nodes_;
  ObjectIndex& bound_;
  std::set<std::string, std::less<>> guests_;
  kit::Recorder recorder_;
  kit::Reconciler reconciler_;
};

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<GuestPods>(shared);
}

}  // namespace kubus::controllers::guestpods
