// One transaction on the tables, as far as it was decided: which batches go in, and the rows that
// compaction, purging, pruning, re-encryption and the audit change. In a replicated store it is an
// entry of the log, so all members make the same transactions in the same order.
#pragma once

#include <optional>
#include <vector>

#include "services/store/state/encoding.h"
#include "services/store/state/purge.h"

namespace kubus::store {

struct TableWrite {
  uint64_t number = 0;          // counts those of a replicated store from 1; 0 in a single store
  Applied applied;              // the last batch that goes in
  Applied compacted;            // afterwards
  bool rewrites = false;        // `rows` replace values of the history
  bool scrubs = false;          // what they replace must leave the files
  std::vector<Rewritten> rows;  // of one key, the last counts
};

// Leaves out rows that a later one replaces: they may hold what is being purged.
Buffer encode(const TableWrite& write);
// nullopt: malformed.
std::optional<TableWrite> decode_table_write(ByteView bytes);

}  // namespace kubus::store
