// Changes to the log of a member that isn't running. All block.
#pragma once

#include <string>

#include "services/store/replication/raft_log.h"

namespace kubus::store {

// Makes this member the only one, in a new generation; all entries that it has will be committed.
// The tables of an empty log must be complete. `id` is for a log that has none. kConflict: it has
// never received the tables.
Status found_store(RaftLog& log, const std::string& name, uint64_t id, int64_t unix_seconds);

// Lets the log begin after `base`, of a leader whose tables have replaced this member's. The log
// must not cover `base`.
Status begin_after_copy(RaftLog& log, const LogBase& base);

}  // namespace kubus::store
