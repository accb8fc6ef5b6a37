// Numbers from text. Spaces, "+" and "0x" are not accepted, and "-" only for signed types.
#pragma once

#include <charconv>
#include <optional>
#include <string_view>

namespace kubus {

// Returns nothing unless the entire text is a number in the range of T.
template <class T>
std::optional<T> parse_integer(std::string_view text, int base = 10) {
  T out{};
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out, base);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return out;
}

// Returns nothing unless the entire text is a double. "inf" and "nan" are accepted.
inline std::optional<double> parse_real(std::string_view text) {
  double out = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return out;
}

// Returns the number at the start of the text, or `otherwise` if there is none in the range of T.
template <class T>
T leading_integer(std::string_view text, T otherwise = 0) {
  std::from_chars(text.data(), text.data() + text.size(), otherwise);
  return otherwise;
}

}  // namespace kubus
