// Bytes as hexadecimal digits.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "schemas/lib/base/bytes.h"

namespace kubus {

enum class HexCase : char { kLower = 'a', kUpper = 'A' };

// Appends `prefix` and the two digits of the byte.
inline void append_hex(std::string_view prefix, uint8_t byte, std::string* out,
                       HexCase letters = HexCase::kLower) {
  out->append(prefix);
  for (int n : {byte >> 4, byte & 15})
    *out += static_cast<char>(n < 10 ? '0' + n : static_cast<char>(letters) + n - 10);
}

inline std::string to_hex(ByteView bytes, HexCase letters = HexCase::kLower) {
  std::string out;
  for (uint8_t byte : bytes) append_hex("", byte, &out, letters);
  return out;
}

// Returns the value of a digit; -1 for any other character. Without `letters`, either case counts.
inline int hex_value(char c, HexCase letters) {
  if (c >= '0' && c <= '9') return c - '0';
  int letter = c - static_cast<char>(letters);
  return letter >= 0 && letter < 6 ? letter + 10 : -1;
}
inline int hex_value(char c) {
  return hex_value(c, c < 'a' ? HexCase::kUpper : HexCase::kLower);
}

// Whether the text is exactly `digits` digits in lower case.
inline bool is_hex(std::string_view text, size_t digits) {
  return text.size() == digits && text.find_first_not_of("0123456789abcdef") == text.npos;
}

// Decodes digits of either case. Returns false for other characters or an odd length.
inline bool from_hex(std::string_view text, Buffer* out) {
  for (; text.size() >= 2; text.remove_prefix(2)) {
    int high = hex_value(text[0]), low = hex_value(text[1]);
    if (high < 0 || low < 0) return false;
    out->push_back(static_cast<uint8_t>(high << 4 | low));
  }
  return text.empty();
}

}  // namespace kubus
