// Finds the stranded Pods of a ReplicaSet: their machine is dead or shuts down, or their Node is
// deleted, and they may run twice, so they get an early replacement. Loop thread only.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "services/controllers/controller.h"
#include "services/controllers/replicaset/plan.h"

namespace kubus::controllers::replicaset {

// Whether the set's template and its Deployment's strategy allow early replacements.
bool may_run_twice(const Object& set, const kit::Informer& deployments);
// Whether a Pod of such a set gets one at a shutdown.
bool may_move(const Object& pod);

class StrandedPods {
 public:
  // Adds its informers to the reconciler of ReplicaSets, and wakes the sets of changed nodes.
  StrandedPods(Shared& shared, kit::Reconciler& reconciler);
  StrandedPods(const StrandedPods&) = delete;

  // Sets `stranded` and `unreachable`.
  void find_in(kit::Pass& pass, Observed* observed) const;

 private:
  void on_node(const kit::Informer::Change& change);

  kit::Informer& nodes_;
  kit::Informer& deployments_;
  ObjectIndex& pods_;
  kit::Reconciler& reconciler_;
  std::set<std::string, std::less<>> steady_;  // nodes that are reachable and not leaving
  bool enabled_ = false;
};

}  // namespace kubus::controllers::replicaset
