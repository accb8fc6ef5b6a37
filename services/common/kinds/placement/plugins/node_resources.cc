// Rejects nodes without room for the Pod's requests; prefers those that would be least and most
// evenly used.
#include <algorithm>
#include <cstdlib>

#include "services/common/kinds/placement/plugins/plugin.h"
#include "services/common/kinds/placement/plugins/room_phrases.h"

namespace kubus::scheduler {
namespace {

int64_t amount_in(const Extended& amounts, NameId name) {
  auto at = std::lower_bound(amounts.begin(), amounts.end(), name,
                             [](const auto& entry, NameId n) { return entry.first < n; });
  return at != amounts.end() && at->first == name ? at->second : 0;
}

bool lacks(const Demand& demand, const Capacity& c, size_t r) {
  int64_t requested = demand.load.amounts[r];
  return requested > 0 && c.used[r] + requested > c.allocatable[r];
}

bool lacks(NodeRef node, NameId name, int64_t requested) {
  return amount_in(node.extra_usage().used, name) + requested >
         amount_in(node.facts().extended, name);
}

// The unused part, in parts of kMaxScore.
int64_t free_part(int64_t allocatable, int64_t used) {
  if (allocatable <= 0 || used >= allocatable) return 0;
  return (allocatable - used) * kMaxScore / allocatable;
}

class NodeResourcesFit final : public Plugin {
 public:
  NodeResourcesFit()
      : Plugin({.name = "NodeResourcesFit",
                .by_load = true,
                .retry_on = kNodeAdded | kAllocatable | kResourcesFreed}) {}

  bool filters(const Demand&) const override { return true; }
  bool fits(const Demand& demand, NodeRef node) const override {
    const Capacity& c = node.capacity();
    for (size_t r = 0; r < kResources; ++r) {
      if (lacks(demand, c, r)) return false;
    }
    return std::none_of(demand.load.extended.begin(), demand.load.extended.end(),
                        [&](const auto& e) { return lacks(node, e.first, e.second); });
  }
  void explain(const Demand& demand, NodeRef node, Reasons* out) const override {
    const Capacity& c = node.capacity();
    if (lacks(demand, c, kPods)) out->push_back(phrase::kTooManyPods);
    if (lacks(demand, c, kCpu)) out->push_back("Insufficient cpu");
    if (lacks(demand, c, kMemory)) out->push_back("Insufficient memory");
    if (lacks(demand, c, kStorage)) out->push_back("Insufficient ephemeral-storage");
    for (auto [name, requested] : demand.load.extended) {
      if (lacks(node, name, requested)) out->push_back(phrase::kInsufficient + node.text(name));
    }
  }

  bool scores(const Demand&) const override { return true; }
  int64_t score(const Demand& demand, NodeRef node) const override {
    const Capacity& c = node.capacity();
    int64_t cpu = free_part(c.allocatable[kCpu], c.scored_cpu + demand.load.scored_cpu);
    int64_t memory = free_part(c.allocatable[kMemory], c.scored_memory + demand.load.scored_memory);
    return (cpu + memory) / 2;
  }
};

class NodeResourcesBalanced final : public Plugin {
 public:
  NodeResourcesBalanced() : Plugin({.name = "NodeResourcesBalancedAllocation", .by_load = true}) {}

  bool scores(const Demand& demand) const override {
    return demand.load.amounts[kCpu] > 0 || demand.load.amounts[kMemory] > 0;
  }
  // Each of two parts differs from their mean by half of their difference.
  int64_t score(const Demand& demand, NodeRef node) const override {
    const Capacity& c = node.capacity();
    auto left = [&](Resource r) {
      return free_part(c.allocatable[r], c.used[r] + demand.load.amounts[r]);
    };
    return kMaxScore - std::abs(left(kCpu) - left(kMemory)) / 2;
  }
};

}  // namespace

std::unique_ptr<Plugin> node_resources_fit() {
  return std::make_unique<NodeResourcesFit>();
}

std::unique_ptr<Plugin> node_resources_balanced() {
  return std::make_unique<NodeResourcesBalanced>();
}

}  // namespace kubus::scheduler
