#include "services/store/replication/records.h"

#include <algorithm>

namespace kubus::store {

std::vector<LogEntry> split_record(const Payload& record, size_t entry_bytes) {
  std::vector<LogEntry> entries;
  for (size_t at = 0; at < record.size(); at += entry_bytes) {
    ByteView part = record.view().subspan(at, std::min(entry_bytes, record.size() - at));
    entries.push_back({.part = 0, .data = record.part(part)});
  }
  entries.front().part |= LogEntry::kFirst;
  entries.back().part |= LogEntry::kLast;
  return entries;
}

std::optional<LogRecord> RecordJoiner::add(uint64_t index, const LogEntry& entry) {
  bool begins = (entry.part & LogEntry::kFirst) != 0;
  if (begins || entry.term != term_) {
    first_ = 0;
    bytes_ = {};
  }
  term_ = entry.term;
  if (entry.type != EntryType::kData) return std::nullopt;
  if (entry.part == LogEntry::kWhole) return LogRecord{index, entry.term, entry.data};
  if (begins) first_ = index;
  if (first_ == 0) return std::nullopt;
  bytes_.insert(bytes_.end(), entry.data.view().begin(), entry.data.view().end());
  if ((entry.part & LogEntry::kLast) == 0) return std::nullopt;
  return LogRecord{std::exchange(first_, 0), term_, Payload(std::exchange(bytes_, {}))};
}

}  // namespace kubus::store
