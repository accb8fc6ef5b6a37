// A host port stays with its owner, also between two of its Pods and against higher priorities.
#include "services/common/kinds/machine_ports/owners.h"
#include "services/common/kinds/placement/plugins/plugin.h"

namespace kubus::scheduler {
namespace {

class PortOwners final : public PluginWith<machine_ports::Uses> {
 public:
  PortOwners() : PluginWith({.name = "PortOwners", .retry_on = kNodeAdded | kPortsFreed}) {}

  bool read(const Object& pod, Names&, machine_ports::Uses* out) const override {
    *out = machine_ports::uses_of(pod);
    return !out->empty();
  }
  bool filters(const Demand& demand) const override { return part(demand) != nullptr; }
  bool fits(const Demand& demand, NodeRef node) const override {
    return !filters(demand) || !obstacle(demand, node);
  }
  void explain(const Demand& demand, NodeRef node, Reasons* out) const override {
    if (auto owner = obstacle(demand, node))
      out->push_back("node(s) where " + machine_ports::refusal_by(*owner));
  }

 private:
  std::optional<machine_ports::Use> obstacle(const Demand& demand, NodeRef node) const {
    for (const machine_ports::Use& use : *part(demand)) {
      if (auto owner = node.facts().port_owners.obstacle_to(use)) return owner;
    }
    return std::nullopt;
  }
};

}  // namespace

std::unique_ptr<Plugin> port_owners() {
  return std::make_unique<PortOwners>();
}

}  // namespace kubus::scheduler
