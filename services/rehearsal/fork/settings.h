// The options of a cluster's programs, as far as its objects show them.
#pragma once

#include "services/rehearsal/fork/snapshot.h"
#include "services/store/store.h"

namespace kubus::rehearsal {

// Has none of the cluster's keys. Tokens are signed with a key that is valid nowhere.
store::StoreOptions store_options_of(const Snapshot& snapshot);

// Returns the holder of a Lease in kube-system. A candidate with that identity leads at once.
std::string holder_of(const Snapshot& snapshot, const std::string& lease);

}  // namespace kubus::rehearsal
