// A check that FlatBuffers' verifier omits: it looks at the place of a vector's length, which
// leaves items of eight bytes undecided.
#pragma once

#include <flatbuffers/vector.h>

#include <cstdint>

namespace kubus {

// Whether the items of a verified vector in the buffer that begins at `base` can be read in place.
// Builders don't align an empty one.
template <class T>
bool has_aligned_items(const flatbuffers::Vector<T>* list, const uint8_t* base) {
  return list == nullptr || list->size() == 0 || (list->Data() - base) % sizeof(T) == 0;
}

}  // namespace kubus
