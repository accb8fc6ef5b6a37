// Builds the open batch: entries, lanes, index terms and events of changes, as the journal and the
// tables will hold them, and undoes them. Loop thread only.
#pragma once

#include <flatbuffers/flatbuffers.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "services/store/state/context.h"

namespace kubus::store {

struct TouchedLane {
  Lane lane;
  LaneEntry entry;
};
using TouchedLanes = std::map<std::string, TouchedLane, std::less<>>;

struct ChangeNote {
  Revision revision;
  ChangeType type = ChangeType::kModified;
  const schema::KindInfo* kind = nullptr;
  ByteView record;      // the journal keyspace's value
  std::string request;  // RequestMemory's key; "" : none
};

struct OpenBatch {
  std::shared_ptr<Batch> batch;
  std::shared_ptr<Arena> arena;
  int64_t clock_ns = 0;  // at its start; the batch's time may be a few seconds later
  std::vector<ChangeNote> changes;
  std::vector<ByteView> records;  // what the chain covers
  TouchedLanes lanes;
  std::vector<std::pair<std::string, LaneEntry>> lane_undo;
};

class BatchBuilder {
 public:
  explicit BatchBuilder(StateContext& context) : context_(context) {}

  void begin();
  void abandon();
  // Closes the batch, which has changes, for the journal.
  OpenBatch finish();
  bool is_open() const { return open_.has_value(); }
  const OpenBatch& open() const { return *open_; }

  Revision add(const Change& change, const Origin& origin);
  void put(Keyspace space, std::string_view key, std::string_view value);
  Revision next_revision() const {
    return open_->changes.empty() ? open_->batch->first : open_->batch->last.next();
  }
  View view() const { return context_.latest_view(); }

  Transaction::Savepoint savepoint() const;
  void rollback(const Transaction::Savepoint& to);

 private:
  // The former heads of the lanes that a change is on.
  struct Links {
    uint64_t resource = 0, ns = 0, node = 0;
    uint8_t marks = 0;
  };
  void record_clock_reset();
  void erase(Keyspace space, std::string_view key);
  ObjectEntry move_entry(const Change& change, const std::string& key, uint64_t* previous);
  uint64_t advance(const std::string& key, const Lane& lane, int live, bool* mark);
  Links advance_lanes(const Change& change);
  std::string notices_of(const Change& change, uint32_t* count);
  void index(const Change& change, const std::string& key, ObjectEntry* entry);
  void index_age(const Change& change, const std::string& key, ObjectEntry* entry);
  ByteView put_record(RecordHeader header, ByteView event, std::string_view notices);
  ByteView put_body(ByteView body);

  StateContext& context_;
  std::optional<OpenBatch> open_;
  Position before_;  // context_.latest without the open batch
  flatbuffers::FlatBufferBuilder builder_{4096};
};

}  // namespace kubus::store
