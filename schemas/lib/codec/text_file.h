// Text files as editors and shells save them.
#pragma once

#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::codec {

// Returns the file's text as UTF-8 without byte-order marks. A mark at the start selects UTF-8,
// UTF-16 or UTF-32; marks at the start of later lines come from files joined with `cat`.
// A CR without LF becomes LF.
// kBadRequest "line 3: …" if the bytes aren't valid in that encoding.
Result<std::string> decode_text(std::string_view bytes);

}  // namespace kubus::codec
