// Compares the tables with what follows from their records, and with the hash chain.
#pragma once

#include <functional>

#include "schemas/lib/base/result.h"
#include "services/common/host/secrets/keyring.h"
#include "services/store/engine/engine.h"
#include "services/store/state/encoding.h"
#include "services/store/state/loader.h"

namespace kubus::store {

struct TablesCheck {
  IndexedOf indexed_of;
  const schema::Registry* kinds = &schema::builtin_registry();
  // Decrypt the bodies of Secrets; nullptr: only their commitments are compared with the chain.
  const secrets::KeyRing* keys = nullptr;
  // Called for each record above the horizon, in order, with its digest and the chain behind it. An
  // error ends the check.
  std::function<Status(uint64_t revision, const Chain& event, const Chain& after)> each;
};

struct CheckedTables {
  Applied horizon, applied;
  uint64_t records = 0, objects = 0;
};

// kInvalid: the first difference; names the table, and the revision or key.
Result<CheckedTables> check_tables(const Snapshot& tables, const TablesCheck& check);

}  // namespace kubus::store
