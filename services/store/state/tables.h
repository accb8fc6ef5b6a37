// The engine's tables with the overlay of journaled batches on top: point reads, cursors, and the
// events of records. A reader's `limit` is the number of the last batch that it sees. Private to
// this folder.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "services/store/engine/engine.h"
#include "services/store/state/deltas.h"
#include "services/store/state/encoding.h"
#include "services/store/state/merged.h"
#include "services/store/state/overlay.h"

namespace kubus::store {

// The event of an object's latest version if it lies whole beside its record; else empty.
Payload latest_event(const std::shared_ptr<const Snapshot>& tables, uint64_t oid,
                     Revision revision);

class Tables {
 public:
  // Reads the engine as it stands, and how far it is.
  Status load(const Engine& engine);
  // After a write of the engine: its new snapshot.
  void advance(std::shared_ptr<const Snapshot> snapshot, const Applied& applied,
               const Applied& compacted);

  const Snapshot& snapshot() const { return *snapshot_; }
  uint32_t format() const { return format_; }
  const Applied& applied() const { return applied_; }
  const Applied& compacted() const { return compacted_; }
  Overlay& overlay() { return overlay_; }
  const Overlay& overlay() const { return overlay_; }

  // The returned Payload keeps its value. Empty if there is none.
  Payload get(Keyspace space, std::string_view key, uint64_t limit) const;
  std::optional<ByteView> peek(Keyspace space, std::string_view key, uint64_t limit) const;
  Merged merged(Keyspace space, uint64_t limit) const {
    return Merged(*snapshot_, overlay_, space, limit);
  }
  Payload payload_of(const Merged& at) const;
  std::optional<ObjectEntry> entry(Keyspace space, std::string_view key, uint64_t limit) const;
  LaneEntry lane(std::string_view key, uint64_t limit) const;
  // The open batch adds its lanes to the overlay only when it is closed. Until then lane() gets
  // them from `find`, which returns nullptr if a reader with that limit sees no change of the lane.
  using FindOpenLane = std::function<const LaneEntry*(std::string_view key, uint64_t limit)>;
  void set_open_lanes(FindOpenLane find) { open_lane_ = std::move(find); }

  // The event of that revision's record, which lies in `value`.
  Payload event_of(Revision revision, const Payload& value, const Record& record,
                   uint64_t limit) const;
  FindRecord finder(uint64_t limit) const;
  // After records were rewritten.
  void clear_events() { events_.clear(); }

 private:
  std::shared_ptr<const Snapshot> snapshot_;
  Applied applied_, compacted_;  // as the snapshot has them
  uint32_t format_ = 0;          // the same
  Overlay overlay_;
  FindOpenLane open_lane_;  // not set: no batch is open
  mutable EventCache events_;
};

}  // namespace kubus::store
