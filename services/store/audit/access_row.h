// The form of the AccessLog's values in the table of the audit: zeros, then a wire::AccessRecord.
// Earlier releases find no Refusal in such a value, and skip it.
#pragma once

#include <algorithm>

#include "schemas/bus/audit_generated.h"
#include "schemas/lib/base/bytes.h"

namespace kubus::store {

inline constexpr size_t kAccessRowZeros = 16;

// Returns a verified copy of the record; empty if the value has none.
inline Payload record_of_access_row(ByteView value) {
  if (value.size() <= kAccessRowZeros ||
      std::ranges::any_of(value.first(kAccessRowZeros), [](uint8_t b) { return b != 0; }))
    return {};
  Payload aligned = Payload::copy_of(value.subspan(kAccessRowZeros));
  flatbuffers::Verifier verifier(aligned.data(), aligned.size());
  return wire::VerifyAccessRecordBuffer(verifier) ? aligned : Payload();
}

}  // namespace kubus::store
