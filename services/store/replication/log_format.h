// The contents of a member's log, and their bytes on disk (../FORMAT.md).
#pragma once

#include <cstdint>
#include <optional>

#include "schemas/lib/base/bytes.h"

namespace kubus::store {

// The numbers are libraft's.
enum class EntryType : uint8_t { kData = 1, kBarrier = 2, kMembers = 3 };

struct LogEntry {
  // A large record consists of several entries of one term.
  static constexpr uint8_t kFirst = 1, kLast = 2, kWhole = kFirst | kLast;

  uint64_t term = 0;
  EntryType type = EntryType::kData;
  uint8_t part = kWhole;
  Payload data;
};

// The entry after which the log begins. The tables have everything up to it.
struct LogBase {
  uint64_t index = 0, term = 0;
  uint64_t members_index = 0;  // of the last change of members up to there
  Payload members;
};

enum class Membership : uint64_t {
  kNew,          // has never had a vote: the leader may add it
  kEstablished,  // has had one
  kRemoved,
  kSuperseded,  // another member has founded the store again
};

// What a member must remember before it sends a message.
struct Identity {
  uint64_t id = 0;
  uint64_t generation = 0;  // 0: no leader has contacted it yet
  uint64_t term = 0, voted_for = 0;
  Membership membership = Membership::kNew;
  friend bool operator==(const Identity&, const Identity&) = default;
};

// The decoders return nullopt for damaged bytes, and for those of a newer format.
Buffer encode_identity(const Identity& identity);
std::optional<Identity> decode_identity(ByteView file);
// Segments before `first_segment` no longer belong to the log.
Buffer encode_base(const LogBase& base, uint64_t first_segment);
std::optional<LogBase> decode_base(ByteView file, uint64_t* first_segment);

// Precedes the data of an entry in a segment. The data is padded to 8 bytes.
struct EntryHeader {
  uint32_t crc = 0;  // of the rest of the header, and of the data
  uint32_t size = 0;
  uint64_t index = 0, term = 0;
  uint32_t synced = 0;  // offset up to which the file was durable before this entry was written
  EntryType type = EntryType::kData;
  uint8_t part = 0;
  uint16_t magic = 0;
};
static_assert(sizeof(EntryHeader) == 32);

constexpr size_t entry_space(size_t data) {
  return sizeof(EntryHeader) + (data + 7) / 8 * 8;
}
EntryHeader header_of(const LogEntry& entry, uint64_t index, uint32_t synced);
// Returns the header at the start of `bytes` if it and its data are sound.
std::optional<EntryHeader> read_entry(ByteView bytes);

}  // namespace kubus::store
