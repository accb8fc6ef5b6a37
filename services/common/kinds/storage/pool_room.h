// Whether a pool has room for more volumes, and whether a volume keeps to its share. Pure.
#pragma once

#include <map>
#include <string>

#include "schemas/lib/base/result.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::storage {

inline constexpr const char* kHowToGetPool = "give a node a pool with `kubus up --pool SIZE`";

// Returns the size of the Node's pool; 0: it has no usable one, or the Node is empty.
int64_t pool_bytes(const Object& node);

// Whether its pool takes claims of any size.
bool are_sizes_limits(const Object& node);
// Whether it reports that its pool is nearly full, or unusable.
bool has_pool_problem(const Object& node);

// The capacities that volumes are about to have in one pool, by the volumes' names.
using PoolDemands = std::map<std::string, int64_t, std::less<>>;

// Checks that the Node's pool has a share for each of `wanted` and of its other `volumes`. Those of
// other nodes are ignored. A volume keeps its share until it is gone, so that an undo can attach a
// kept one again. kNotFound: the node has no usable pool. kConflict: the pool is too small. Both
// messages have the remedy. A pool whose sizes are limits is never too small.
Status check_pool_room(const Object& node, const Objects& volumes, const PoolDemands& wanted);
// Returns how well the pool suits, to choose among nodes: 1 if it has all shares, less if it is
// smaller, and 0 if it has a problem.
double pool_fit(const Object& node, const Objects& volumes, const PoolDemands& wanted);

// Of a volume in a pool: the reason of a Risk, which its node reports. The volume controller
// repeats it in a condition of the claim, because most users can't read volumes.
inline constexpr std::string_view kRiskAnnotation = "kubus.io/risk";
inline constexpr const char* kRiskCondition = "kubus.io/AtRisk";

struct Risk {
  std::string_view reason, impact, remedy;
};
// Both return null if there is none.
const Risk* risk_named(std::string_view reason);
struct PooledUse {
  int64_t extent_bytes = 0, file_bytes = 0;
  bool has_subvolume = false;
};
const Risk* risk_of(const PooledUse& use, int64_t capacity);

}  // namespace kubus::storage
