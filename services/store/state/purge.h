// Removes values from the history for good: finds the versions of an object that hold them, and
// rewrites their records without them. A purged record keeps the digest of the original event, so
// the hash chain still verifies. The steps run on the lane "apply".
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/common/host/secrets/seal.h"
#include "services/history/redaction/redact.h"
#include "services/store/engine/engine.h"
#include "services/store/state/batch.h"
#include "services/store/state/view.h"

namespace kubus::store {

struct PurgeQuery {
  const schema::KindInfo* kind = nullptr;
  std::string ns, name;
  Revision after, to;  // versions above `after` and up to `to`; `to` 0: all. Never the present one.
  std::shared_ptr<const Redactor> redactor;
  bool dry_run = false;  // only counts the versions
  Origin who;
  // Removes the old changes of the namespace `name`, in place of values of one object.
  bool old_changes = false;
};

struct PurgeProgress {
  uint64_t id = 0;
  uint64_t changed = 0;          // versions that were rewritten, or would be
  uint64_t left = 0;             // versions to inspect
  uint64_t first = 0, last = 0;  // their revisions
  bool done = false;
  std::optional<Error> failure;
};

struct PurgePlan {
  PurgeQuery query;
  std::vector<uint64_t> versions;
  uint64_t oid = 0;  // 0: the name has only old changes
  std::shared_ptr<const secrets::KeyRing> keys;
  std::string cluster;
};

struct PurgeStep {
  // In.
  std::shared_ptr<const PurgePlan> plan;  // nullptr: nothing to do
  bool scans = true;                      // collects the values; the next pass rewrites
  size_t from = 0;                        // index of the first version, or the last old change seen
  uint64_t to = 0;                        // revision: what was applied before this job
  secrets::Digest seed{};

  // In and out.
  Values values;

  // Out.
  size_t at = 0;
  bool more = false;  // old changes remain to be inspected
  uint64_t changed = 0, first = 0, last = 0;
  Status failure;  // nothing is put
};

struct Rewritten {
  Keyspace space;
  std::string key;
  Buffer value;  // empty: erased
};

// Returns what to put: a bounded number of rows.
std::vector<Rewritten> plan_purge(const Snapshot& tables, PurgeStep* step);

}  // namespace kubus::store
