// What the deleted claims of confined namespaces yield to other namespaces in a pool. Pure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "agents/kubelet/node/confined_namespaces.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {

// Volumes are given by name.
struct PoolYield {
  std::map<std::string, bool> marks;  // that must get, or lose, storage::kYieldsShare
  std::set<std::string> droppable;    // kept ones, of which one must be deleted now
};

// A kept volume of a confined namespace reserves no share. Its files stay until the pool is full or
// its share is taken, and even then if no other namespace has a claim there. `volumes`: the Node's.
PoolYield plan_pool_yield(const Object& node, const storage::Objects& volumes,
                          const IsConfined& is_confined, bool is_full);

}  // namespace kubus::kubelet
