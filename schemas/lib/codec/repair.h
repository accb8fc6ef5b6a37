// Reads objects that verify() refuses. Earlier releases stored text that isn't UTF-8, such as the
// name of a field manager.
#pragma once

#include <optional>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::codec {

// Returns a copy with repair_utf8() applied to each text, if verify() accepts that copy.
std::optional<Buffer> repaired(const schema::KindInfo& kind, ByteView bytes);

// As verify(), but accepts any content in texts, raw JSON and the body of a custom object. That is
// enough to read the metadata.
bool verify_layout(const schema::KindInfo& kind, ByteView bytes);

}  // namespace kubus::codec
