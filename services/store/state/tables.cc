#include "services/store/state/tables.h"

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "services/store/state/upgrade.h"

namespace kubus::store {

Payload latest_event(const std::shared_ptr<const Snapshot>& tables, uint64_t oid,
                     Revision revision) {
  auto value = tables->get(Keyspace::kLatest, as_bytes(latest_key(oid)));
  auto record = value ? decode_record(*value) : std::nullopt;
  if (!record) return {};
  const auto* event = flatbuffers::GetRoot<wire::Event>(record->event.data());
  if (event->revision() != revision.value()) return {};
  return Payload(record->event, tables);
}

Status Tables::load(const Engine& engine) {
  auto snapshot = engine.snapshot();
  if (!snapshot.ok()) return snapshot.error();
  snapshot_ = *std::move(snapshot);
  format_ = format_in(*snapshot_);
  if (auto v = snapshot_->get(Keyspace::kMeta, as_bytes(kMetaApplied)))
    applied_ = decode_applied(*v);
  if (auto v = snapshot_->get(Keyspace::kMeta, as_bytes(kMetaCompacted)))
    compacted_ = decode_applied(*v);
  return {};
}

void Tables::advance(std::shared_ptr<const Snapshot> snapshot, const Applied& applied,
                     const Applied& compacted) {
  snapshot_ = std::move(snapshot);
  format_ = format_in(*snapshot_);
  applied_ = applied;
  compacted_ = compacted;
}

std::optional<ByteView> Tables::peek(Keyspace space, std::string_view key, uint64_t limit) const {
  if (const OverlayPut* put = overlay_.find(space, key, limit)) {
    return put->erase ? std::nullopt : std::optional(put->value);
  }
  return snapshot_->get(space, as_bytes(key));
}

Payload Tables::get(Keyspace space, std::string_view key, uint64_t limit) const {
  if (const OverlayPut* put = overlay_.find(space, key, limit)) {
    return put->erase ? Payload() : Payload(put->value, put->batch->memory);
  }
  auto value = snapshot_->get(space, as_bytes(key));
  return value ? Payload(*value, snapshot_) : Payload();
}

Payload Tables::payload_of(const Merged& at) const {
  return at.batch() != nullptr ? Payload(at.value(), at.batch()->memory)
                               : Payload(at.value(), snapshot_);
}

std::optional<ObjectEntry> Tables::entry(Keyspace space, std::string_view key,
                                         uint64_t limit) const {
  auto value = peek(space, key, limit);
  return value ? std::optional(decode_entry(*value)) : std::nullopt;
}

LaneEntry Tables::lane(std::string_view key, uint64_t limit) const {
  if (const LaneEntry* open = open_lane_ ? open_lane_(key, limit) : nullptr) return *open;
  auto value = peek(Keyspace::kLanes, key, limit);
  return value ? decode_lane(*value) : LaneEntry();
}

FindRecord Tables::finder(uint64_t limit) const {
  return [this, limit](uint64_t revision) {
    return peek(Keyspace::kJournal, revision_key(Revision(revision)), limit);
  };
}

Payload Tables::event_of(Revision revision, const Payload& value, const Record& record,
                         uint64_t limit) const {
  if (record.header.format != RecordHeader::kDelta) return value.part(record.event);
  if (Payload latest = latest_event(snapshot_, record.header.oid, revision); !latest.empty())
    return latest;
  Payload event = events_.event(revision.value(), record, finder(limit));
  KUBUS_CHECK(!event.empty());
  return event;
}

}  // namespace kubus::store
