// Finds the stranded Pods of a ReplicaSet: their machine is dead or their Node is deleted, and they
// may run twice, so they get an early replacement. Loop thread only.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "services/controllers/controller.h"
#include "services/controllers/replicaset/plan.h"

namespace kubus::controllers::replicaset {

class StrandedPods {
 public:
  // Adds its informers to the reconciler of ReplicaSets, and wakes the sets of changed nodes.
  StrandedPods(Shared& shared, kit::Reconciler& reconciler);
  StrandedPods(const StrandedPods&) = delete;

  // Sets `stranded` and `unreachable`.
  void find_in(kit::Pass& pass, Observed* observed) const;

 private:
  void on_node(const kit::Informer::Change& change);
  bool may_surge(const Object& set) const;

  kit::Informer& nodes_;
  kit::Informer& deployments_;
  ObjectIndex& pods_;
  kit::Reconciler& reconciler_;
  std::set<std::string, std::less<>> reachable_;  // names of nodes
  bool enabled_ = false;
};

}  // namespace kubus::controllers::replicaset
