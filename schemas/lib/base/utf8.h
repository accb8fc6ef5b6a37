// Checks, cuts and repairs UTF-8. Stored text and JSON must be valid UTF-8, so text of users and
// programs is never cut with substr().
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace kubus {

// Returns whether the byte is part of a character, but not its first byte.
inline bool is_continuation(char byte) {
  return (byte & 0xC0) == 0x80;
}

// As JSON text may hold it: no overlong forms, no surrogates.
bool valid_utf8(std::string_view text);
size_t count_code_points(std::string_view text);
// Returns the offset of the code point with that index; the text's size if there are fewer.
size_t offset_of_code_point(std::string_view text, size_t index);

// Returns up to `max_bytes` of the text's start, in entire characters.
std::string_view utf8_prefix(std::string_view text, size_t max_bytes);
// The same, followed by "…" if something was cut off.
std::string clipped_to_bytes(std::string_view text, size_t max_bytes);

// Replaces each byte that is not part of a valid character with '?'. The size stays, so limits
// still hold, and JSON stays JSON.
void repair_utf8(std::span<char> text);
std::string repaired_utf8(std::string_view text);

}  // namespace kubus
