#include "services/history/records/file/unpacker.h"

#include <algorithm>

#include "services/history/records/delta.h"

namespace kubus::archive {
namespace {

constexpr uint32_t kMaxUnpackedEvent = 4 << 20;
constexpr size_t kCacheLine = 64, kMaxFetched = 8192;

}  // namespace

// Drops versions after the revision, and those that no version after the place `last` can need.
void Unpacker::Bases::keep(uint64_t up_to, uint16_t last) {
  size_t kept = 0;
  for (size_t i = 0; i < count; ++i) {
    if (versions[i].revision > up_to || !may_carry(versions[i].place, last)) continue;
    if (kept != i) std::swap(versions[kept], versions[i]);
    ++kept;
  }
  count = kept;
}

std::optional<ByteView> Unpacker::take(uint64_t revision, const Record& record) {
  const RecordHeader& header = record.header;
  if (header.event_size > kMaxUnpackedEvent) return std::nullopt;
  Bases& bases = bases_[header.oid];
  bases.keep(header.base, header.place == 0 ? 0 : header.place - 1);
  const Base* base = bases.count > 0 ? &bases.versions[bases.count - 1] : nullptr;
  bool delta = header.format == RecordHeader::kDelta;
  if (delta && (base == nullptr || base->revision != header.base)) return std::nullopt;
  // The versions of a new object with this name start a new group.
  bool gone = header.type == RecordHeader::kDeleted;
  Buffer* to = &made_;
  if (!gone && may_carry(header.place, header.place) && bases.count < Bases::kMax) {
    Base& next = bases.versions[bases.count++];
    next.revision = revision;
    next.place = header.place;
    to = &next.event;
    to->resize(header.event_size);
    if (!delta) std::copy(record.event.begin(), record.event.end(), to->begin());
  } else if (delta && to->size() < header.event_size) {
    to->resize(header.event_size);
  }
  if (delta && !decode_delta_to(to->data(), record, base->event)) return std::nullopt;
  if (gone) bases_.erase(header.oid);
  return delta ? ByteView(*to).first(header.event_size) : record.event;
}

void Unpacker::expect(std::span<const RecordHeader* const> next) const {
  for (const RecordHeader* header : next) {
    auto at = bases_.find(header->oid);
    if (at == bases_.end()) continue;
    for (const Base& base : at->second.versions) {
      size_t size = base.revision == header->base ? std::min(base.event.size(), kMaxFetched) : 0;
      for (size_t i = 0; i < size; i += kCacheLine) __builtin_prefetch(base.event.data() + i);
    }
  }
}

}  // namespace kubus::archive
