// Which fields a verified table has. Most fields of most tables are absent, so a loop over them
// finds the vtable only once.
#pragma once

#include <flatbuffers/flatbuffers.h>

namespace kubus::codec {

class VTable {
 public:
  // A null table has no fields.
  explicit VTable(const flatbuffers::Table* table)
      : start_(table ? table->GetVTable() : nullptr), size_(table ? entry(0) : 0) {}

  bool has(flatbuffers::voffset_t field) const { return field < size_ && entry(field) != 0; }

 private:
  flatbuffers::voffset_t entry(flatbuffers::voffset_t at) const {
    return flatbuffers::ReadScalar<flatbuffers::voffset_t>(start_ + at);
  }

  const uint8_t* start_;
  flatbuffers::voffset_t size_;
};

}  // namespace kubus::codec
