// Keeps a Pod that tolerates guests off them if it needs something that they lack. The taint keeps
// all other Pods off.
#include <map>

#include "services/common/kinds/guests/limits.h"
#include "services/common/kinds/placement/plugins/plugin.h"

namespace kubus::scheduler {
namespace {

class GuestLimits final : public PluginWith<guests::Needs> {
 public:
  GuestLimits() : PluginWith({.name = "GuestLimits", .retry_on = kNodeAdded | kLabels | kClaims}) {}

  bool read(const Object& pod, Names&, guests::Needs* out) const override {
    *out = guests::Needs::of(pod);
    return out->accepts_guests;
  }
  bool filters(const Demand& demand) const override { return part(demand) != nullptr; }
  bool fits(const Demand& demand, NodeRef node) const override {
    return !filters(demand) || !node.facts().is_guest || !obstacle(demand);
  }
  void explain(const Demand& demand, NodeRef, Reasons* out) const override {
    if (const auto& why = obstacle(demand))
      out->push_back("node(s) were guests (" + why->text() + ")");
  }

  std::vector<const schema::KindInfo*> follows() const override { return guests::Cluster::kinds(); }
  void on_object(const Object& before, const Object& now) override {
    const ObjectKey key = (now ? now : before).key();
    storage::Objects& cache = caches_[key.kind->number];
    cache.erase({key.ns, key.name});
    if (now) cache[{key.ns, key.name}] = now;
    judged_.reset();
    state_changed();
  }

 private:
  // The result is the same for all guests.
  const std::optional<guests::Obstacle>& obstacle(const Demand& demand) const {
    if (judged_ != demand.serial) obstacle_ = guests::obstacle_of(*part(demand), cluster_);
    judged_ = demand.serial;
    return obstacle_;
  }

  std::map<uint16_t, storage::Objects> caches_;  // by the kind's number
  guests::Cluster cluster_ =
      guests::Cluster::in_caches([this](const schema::KindInfo& kind) -> const storage::Objects& {
        return caches_[kind.number];
      });
  mutable std::optional<uint64_t> judged_;  // the Demand of `obstacle_`
  mutable std::optional<guests::Obstacle> obstacle_;
};

}  // namespace

std::unique_ptr<Plugin> guest_limits() {
  return std::make_unique<GuestLimits>();
}

}  // namespace kubus::scheduler
