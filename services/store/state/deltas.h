// Keeps the history small: in the tables a version of an object is a delta against an older one
// (services/history/records/record.h defines which). The latest version is stored complete as well,
// since it is read the most.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "services/store/engine/engine.h"
#include "services/store/state/compaction.h"
#include "services/store/state/encoding.h"

namespace kubus::store {

// The event of a record, and its memory if it had to be unpacked.
struct EventBytes {
  Buffer made;
  ByteView view;
};
// Returns the bytes of a revision's record; nullopt if there is none.
using FindRecord = std::function<std::optional<ByteView>(uint64_t)>;
// Returns nullopt if the record's base is missing or does not match.
std::optional<EventBytes> event_of(const FindRecord& find, const Record& record);
std::optional<EventBytes> event_of(const Snapshot& tables, const Record& record);
FindRecord in_tables(const Snapshot& tables);

// Caches unpacked events: the next version read is often a delta against one of them. One thread.
class EventCache {
 public:
  // Returns the event of a delta; empty if its base is missing or does not match.
  Payload event(uint64_t revision, const Record& delta, const FindRecord& find);
  // After records were rewritten.
  void clear();

 private:
  Payload made(uint64_t revision, const Record& delta, const FindRecord& find, size_t steps);

  std::unordered_map<uint64_t, Payload> events_;  // by revision
  size_t bytes_ = 0;
};

// Sets the base and place of a new version's record, given the object's previous revision.
void choose_base(const FindRecord& find, uint64_t previous, RecordHeader* header);
// Returns the revision itself, its base, that one's base and so on, as far as they exist.
std::vector<uint64_t> lineage(const Snapshot& tables, uint64_t revision);

// Turns records into deltas during one write of the tables, on its thread. Puts that it adds are
// valid as long as it lives.
class DeltaWriter {
 public:
  // Records that `others`, puts of the same write, erase are no bases.
  DeltaWriter(const Snapshot& tables, const std::vector<Put>& others);

  // Adds to `puts` what the tables store for a new record. Call in order of revision. Idempotent.
  void pass(const Put& record, std::vector<Put>* puts);

 private:
  std::optional<EventBytes> event_at(uint64_t revision, uint64_t oid) const;
  std::optional<ByteView> find(uint64_t revision) const;

  const Snapshot& tables_;
  std::set<uint64_t> erased_;
  std::map<uint64_t, ByteView> passed_;  // records of this write, whole
  std::deque<std::string> memory_;
};

}  // namespace kubus::store
