// Evicts the Pods of guests that a later change has made unfit for them, such as a NetworkPolicy.
// No disruption budget delays that, because a protection is missing meanwhile. Loop thread only.
#include <set>

#include "bus/kit/reconciler.h"
#include "bus/kit/recorder.h"
#include "services/common/kinds/guests/limits.h"
#include "services/controllers/controller.h"
#include "services/controllers/nodelifecycle/eviction.h"
#include "services/controllers/pods.h"

namespace kubus::controllers::guestpods {

class GuestPods : public Controller {
 public:
  explicit GuestPods(Shared& shared)
      : shared_(shared),
        pods_(shared.informers.of("", "pods")),
        bound_(shared.informers.index("", "pods")),
        recorder_(shared.ports, shared.client, {.component = "node-controller"}),
        reconciler_(shared.ports, shared.client, {.name = "guestpods"}, {&pods_},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    shared.informers.of("", "nodes").on_change([this](const auto& change) { on_node(change); });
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
      if (guests_.emplace(change.now.name()).second) add_pods(change.now.name(), change);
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

  void reconcile(kit::Pass& pass) {
    const Object pod = find(pods_, pass.key());
    if (!is_on_guest(pod) || !active(pod)) return;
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
  ObjectIndex& bound_;
  std::set<std::string, std::less<>> guests_;
  kit::Recorder recorder_;
  kit::Reconciler reconciler_;
};

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<GuestPods>(shared);
}

}  // namespace kubus::controllers::guestpods
