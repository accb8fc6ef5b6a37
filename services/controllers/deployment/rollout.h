// The next size of each ReplicaSet of a Deployment. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "services/controllers/deployment/plan.h"

namespace kubus::controllers::deployment {

// The limits of the strategy, in Pods.
struct Limits {
  int64_t wanted = 1;
  int64_t surge = 0;        // above `wanted`
  int64_t unavailable = 0;  // below `wanted`
  bool recreate = false;

  int64_t max_pods() const { return wanted == 0 || recreate ? wanted : wanted + surge; }
  int64_t min_available() const { return wanted - unavailable; }
};
Limits limits_of(const Object& deployment);

// The next size of a set.
struct Target {
  Set* set;
  int64_t replicas;
};

// Returns the number of Pods that the new set may have beside the old ones.
int64_t new_set_size(const Limits& limits, int64_t present_in_new, const std::vector<Set>& old);
// Returns the next step of a rolling update. `fresh`: the new set, null before it exists.
std::vector<Target> roll(const Limits& limits, Set* fresh, std::vector<Set>& old);
// The same up to the first new Pod.
std::vector<Target> hold(const Limits& limits, Set* fresh, std::vector<Set>& old);
// The same for the strategy Recreate: no new Pod before all old ones are gone.
std::vector<Target> recreate(const Limits& limits, Set* fresh, std::vector<Set>& old,
                             bool old_pods);
// Scales all sets in proportion, after spec.replicas changed during a rollout or a pause.
std::vector<Target> scale(const Limits& limits, Set* fresh, std::vector<Set>& old);

}  // namespace kubus::controllers::deployment
