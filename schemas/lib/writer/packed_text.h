// The text of a list's page on its way from the store to the gateway. Objects of a kind are much
// alike, so compressing their text takes a fraction of the time that the bus needs to carry it.
//
// The gateway sets `max_bytes` in its list; a longer text may then be one zstd frame. JSON never
// begins like one, so stores and gateways that lack this work with those that have it. Any thread.
#pragma once

#include <cstdint>
#include <string>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"

namespace kubus::writer {

inline constexpr uint32_t kMaxPlainText = 64 << 10;

// Compresses the text if it is longer than max_bytes.
void pack_text(size_t max_bytes, std::string* text);
// Returns the text, whether it is compressed or not. kInternal: the frame is malformed, or its text
// is longer than a message.
Result<Payload> unpack_text(Payload text);

}  // namespace kubus::writer
