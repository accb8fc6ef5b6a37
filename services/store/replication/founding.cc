#include "services/store/replication/founding.h"

#include <algorithm>

#include "services/store/replication/members.h"

namespace kubus::store {

Status found_store(RaftLog& log, const std::string& name, uint64_t id, int64_t unix_seconds) {
  // libraft sends entries from index 1 without a snapshot: it must not have them.
  constexpr uint64_t kFirstBase = 2;
  Identity identity = log.identity();
  bool is_new = identity.id == 0;
  if (!is_new && log.base().index == 0)
    return Error(Code::kConflict, "this member has not received the store's state yet");
  if (is_new) identity.id = id;
  // By the clock, for a state that was restored from a backup of an earlier generation.
  identity.generation = std::max(identity.generation + 1, static_cast<uint64_t>(unix_seconds));
  identity.membership = Membership::kEstablished;
  identity.voted_for = identity.id;
  ++identity.term;
  if (Status s = log.set_identity(identity); !s) return s;
  Payload members = encode_members({{identity.id, name, true}});
  if (is_new) return log.reset({kFirstBase, identity.term, kFirstBase, members});
  LogEntry change{identity.term, EntryType::kMembers, LogEntry::kWhole, members};
  log.append(log.last_index() + 1, {&change, 1});
  return log.write_now();
}

Status begin_after_copy(RaftLog& log, const LogBase& base) {
  Identity identity = log.identity();
  if (identity.term < base.term) {
    identity.term = base.term;
    identity.voted_for = 0;
  }
  Status s = log.set_identity(identity);
  return s ? log.reset(base) : s;
}

}  // namespace kubus::store
