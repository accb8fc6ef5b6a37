// Spreads the Pods of one controller over nodes and zones if they have no topology spread
// constraints, with the skews and the formula of Kubernetes' default constraints. It is no part of
// a View, so Pods of different controllers still share their Demand, and its cost doesn't depend on
// the number of Pods.
#pragma once

#include <cstdint>

#include "bus/ports/ports.h"
#include "services/common/kinds/placement/model/snapshot.h"
#include "services/common/kinds/placement/view.h"

namespace kubus::scheduler {

// Returns the node with the highest sum of its score in the view and `weight` times its score for
// spreading, and a random one of those that tie. Of a large cluster it compares a random sample of
// the nodes that fit, and some with the view's best score. The Pod must fit somewhere. Sets
// `*by_chance` if other random numbers could give another node.
Row spread_siblings(const Snapshot& snapshot, const View& view, const Siblings& siblings,
                    int64_t weight, bus::Random& random, bool* by_chance);

}  // namespace kubus::scheduler
