// Decodes deltas into existing memory, for callers that decode many.
#pragma once

#include "services/history/records/record.h"

namespace kubus::archive {

// Writes delta.header.event_size bytes. Returns false if the delta doesn't match the base.
bool decode_delta_to(uint8_t* event, const Record& delta, ByteView base_event);

}  // namespace kubus::archive
