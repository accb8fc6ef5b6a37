// Decodes the events of records and deltas that arrive in order.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <unordered_map>

#include "services/history/records/record.h"

namespace kubus::archive {

class Unpacker {
 public:
  // Returns the event, or nullopt for a delta without a matching base. It points into the record or
  // into memory that the next call reuses.
  std::optional<ByteView> take(uint64_t revision, const Record& record);

  // Prefetches the bases of the next records into the processor's caches.
  void expect(std::span<const RecordHeader* const> next) const;

 private:
  struct Base {
    uint64_t revision = 0;
    uint16_t place = 0;  // in its group
    Buffer event;
  };
  // The possible bases of later deltas, oldest first. The memory of others is reused.
  struct Bases {
    // The first of the group, one for each power of 4 below its size, and the current one.
    static constexpr size_t kMax = 6;
    size_t count = 0;
    std::array<Base, kMax> versions;

    void keep(uint64_t up_to, uint16_t last);
  };

  std::unordered_map<uint64_t, Bases> bases_;  // by object
  Buffer made_;                                // the event of a delta that can't be a base
};

}  // namespace kubus::archive
