// Chooses the best node that no filter rejects, and a random one of those that tie. The results for
// a Demand are kept and updated where nodes changed, so the next Pod with equal needs costs what
// changed and not the number of nodes. Deterministic except for the Random that breaks ties.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "bus/ports/ports.h"
#include "services/common/kinds/placement/model/demand.h"
#include "services/common/kinds/placement/model/snapshot.h"
#include "services/common/kinds/placement/view.h"

namespace kubus::scheduler {

// A node for a Pod if its victims are evicted.
struct Preemption {
  Row row = 0;
  Victims victims;  // valid until the snapshot changes; may be empty if enough Pods terminate
};

class Planner {
 public:
  Planner(const Snapshot& snapshot, const Profile& profile, bus::Random& random);
  ~Planner();
  Planner(const Planner&) = delete;

  // Prefers nodes and zones with few of the Pod's `siblings`, unless it has spread constraints of
  // its own. nullopt: it fits nowhere.
  std::optional<Row> place(const DemandPtr& demand, SiblingsId siblings = kNoSiblings);
  // Returns why place() found no node, before anything changed.
  Refusal explain(const DemandPtr& demand);
  // Returns the changes that may make the Pod fit on the node; kNoChange: it fits now.
  ChangeSet blocked_on(const DemandPtr& demand, Row row);
  // The same without the rules between Pods.
  ChangeSet blocked_by_node(const Demand& demand, Row row) const;
  // The same for all nodes together.
  ChangeSet blocked_everywhere(const DemandPtr& demand);
  // Returns the node where evicting some of its evictable Pods costs least; nullopt: it helps
  // nowhere.
  using Evictable = std::function<std::vector<const Snapshot::Entry*>(Row)>;
  std::optional<Preemption> preempt(const DemandPtr& demand, const Budgets& budgets,
                                    const Evictable& evictable);
  // Returns why preempt() found nothing: "0/5 nodes are available: …."
  std::string why_no_preemption(const DemandPtr& demand);
  // The score of a node; nullopt: a filter rejects it. For tests.
  std::optional<int64_t> score_on(const DemandPtr& demand, Row row);
  // Returns how many results of place() and preempt() could have been others by chance.
  uint64_t random_choices() const { return random_choices_; }
  // Drops all results.
  void reset();

 private:
  View& view_of(const DemandPtr& demand);
  View& updated_view(const DemandPtr& demand);
  std::optional<Row> place_by_name(const DemandPtr& demand, NameId name);

  const Snapshot& snapshot_;
  const Profile& profile_;
  bus::Random& random_;
  uint64_t random_choices_ = 0;
  std::list<std::unique_ptr<View>> views_;  // most recently used first
  std::unordered_map<const Demand*, std::list<std::unique_ptr<View>>::iterator> by_demand_;
};

}  // namespace kubus::scheduler
