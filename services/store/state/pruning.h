// Drops old values of a kind earlier than the rest of the history. What remains of a pruned version
// is a purged record: who changed which fields, when and why. Versions are deltas against others of
// their group (services/history/records/record.h), so a group is pruned as a whole, once the next
// group has begun or the object is deleted. The steps run on the lane "apply".
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "services/common/host/secrets/seal.h"
#include "services/store/engine/engine.h"
#include "services/store/state/purge.h"

namespace kubus::store {

struct PruningStep {
  // In.
  std::shared_ptr<const secrets::KeyRing> keys;  // nullptr: nothing to do
  std::string cluster;
  secrets::Digest seed{};
  uint16_t kind = 0;
  uint64_t after = 0;     // every group that ended up to this revision is pruned
  uint64_t to = 0;        // what was applied before this job
  int64_t before_ns = 0;  // groups that ended later stay

  // Out.
  uint64_t at = 0;       // the new `after`
  uint64_t changed = 0;  // versions
  bool more = false;     // there may be more to do at once
};

// Returns what to put: a bounded number of rows, and up to one group more. kInvalid: a record in
// the tables is missing or damaged.
Result<std::vector<Rewritten>> plan_pruning(const Snapshot& tables, PruningStep* step);

}  // namespace kubus::store
