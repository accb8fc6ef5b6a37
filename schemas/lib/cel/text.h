// UTF-8 and the text forms of numbers and bytes. Internal to this library.
#pragma once

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/utf8.h"

namespace kubus::cel {

inline bool is_digit(char c) {
  return c >= '0' && c <= '9';
}
inline bool is_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}
inline bool is_word_character(char c) {
  return is_letter(c) || is_digit(c) || c == '_';
}

void append_code_point(char32_t code, std::string* out);

// Splits at each separator, into up to `max_parts` parts.
std::vector<std::string_view> split_text(std::string_view text, char separator,
                                         size_t max_parts = std::string_view::npos);
// Returns the text in double quotes, with escapes.
std::string in_quotes(std::string_view text);

// Returns nothing unless the entire text is a number in the range of T.
template <class T>
std::optional<T> parse_integer(std::string_view text, int base = 10) {
  T out{};
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out, base);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return out;
}
std::optional<double> parse_double(std::string_view text);
std::string double_text(double value);

std::optional<std::string> decode_base64(std::string_view text);
std::string encode_base64(std::string_view bytes);

}  // namespace kubus::cel
