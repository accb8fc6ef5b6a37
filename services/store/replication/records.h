// Records of any size in a log of small entries, between which heartbeats can pass.
#pragma once

#include <optional>
#include <vector>

#include "services/store/replication/log_format.h"

namespace kubus::store {

// Returns the entries of a record that isn't empty.
std::vector<LogEntry> split_record(const Payload& record, size_t entry_bytes);

struct LogRecord {
  uint64_t first_index = 0, term = 0;
  Payload bytes;  // aligned to 8
};

// Joins committed entries again. Drops records whose beginning the log no longer has, and those
// that their leader didn't finish.
class RecordJoiner {
 public:
  // Takes each entry in order. Returns the record that it completes.
  std::optional<LogRecord> add(uint64_t index, const LogEntry& entry);
  // The last entry that is no part of an unfinished record, given the last one that was added.
  uint64_t last_finished(uint64_t index) const { return first_ == 0 ? index : first_ - 1; }

 private:
  uint64_t first_ = 0, term_ = 0;
  Buffer bytes_;
};

}  // namespace kubus::store
