// A record stores one change, in the store's tables and in archives. services/store/FORMAT.md
// describes the layouts. Numbers are little-endian.
//
// The versions of an object form groups of up to kGroup. The first of a group is stored in full.
// Others can be stored as a delta to their base, an older version of the group: the last one before
// it whose place, in base 4, ends in at least as many zeros. So most deltas refer to the previous
// version, which is most similar, and none is more than kMaxSteps deltas away from a full one.
// Decoding a delta restores the event byte for byte, so its digest stays valid. A version's place
// and base are fixed when it is written; it can change between full and delta at any time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/ids.h"
#include "services/history/records/chain.h"

namespace kubus::archive {

struct RecordHeader {
  static constexpr uint8_t kFull = 1, kPurged = 3, kDelta = 4;  // format
  static constexpr uint8_t kEarlyDelta = 2;  // of tables in format 2; read but never written
  static constexpr uint8_t kDeleted = 2;     // type: wire::EventType
  static constexpr uint8_t kMarkResource = 1, kMarkNamespace = 2, kMarkNode = 4;  // marks
  static constexpr uint8_t kSecret = 1;                                           // flags
  uint8_t format = kFull;
  uint8_t type = 0;
  uint16_t kind = 0;
  uint32_t event_size = 0;  // of the decoded event
  uint64_t base = 0;        // the revision of the base; 0: the first of a group
  uint64_t oid = 0;
  uint8_t marks = 0;
  uint8_t flags = 0;
  uint16_t place = 0;  // in its group
  uint32_t notices = 0;
};
static_assert(sizeof(RecordHeader) == 32);

inline constexpr uint16_t kGroup = 256;
inline constexpr size_t kMaxSteps = 12;
// Returns the place of a version's base. place > 0.
uint16_t base_place(uint16_t place);
// Returns whether a version may have that base. Tables in format 3 have older bases.
bool may_hang(uint16_t place, uint16_t base);
// Returns whether a version after `last` may need the one at `place` as its base. place <= last.
bool may_carry(uint16_t place, uint16_t last);

// A node that is notified of the change but doesn't receive the object.
struct NoticeEntry {
  uint64_t previous = 0;  // in that node's lane
  bool mark = false;
  std::string_view node;
};

struct Record {
  RecordHeader header;
  ByteView event;    // the wire::Event; empty in deltas
  ByteView delta;    // deltas only
  ByteView digest;   // of the published event, if values were purged from it
  ByteView notices;  // encoded, sorted by node
  // For kEarlyDelta: header.format is kDelta, but the base is always a full record, and `place`
  // numbers the deltas to that base.
  bool early = false;

  std::vector<NoticeEntry> all_notices() const;
  std::optional<NoticeEntry> notice(std::string_view node) const;
};

// Returns nullopt for an unknown format or a truncated record. Doesn't verify the event.
std::optional<Record> decode_record(ByteView value);
void encode_notice(std::string* to, const NoticeEntry& notice);
size_t padded_record(size_t bytes);  // up to the next multiple of 8

// Encodes a full record, or with `digest` a purged one. Sets the header's format and event size.
std::string encode_record(RecordHeader header, ByteView event, ByteView notices,
                          const Digest* digest = nullptr);
// Encodes a record or delta in full. `event` is its decoded event.
std::string encode_whole(const Record& record, ByteView event);

// Encodes the full record as a delta to its base. Returns nullopt if that saves too little.
std::optional<std::string> encode_delta(const Record& full, ByteView base_event);
// Returns the event of a delta, or nullopt if the base doesn't match. Any thread.
std::optional<Buffer> decode_delta(const Record& delta, ByteView base_event);

// Returns what the hash chain covers of a record with this event.
Digest event_digest(const Record& record, ByteView event);

}  // namespace kubus::archive
