// Texts that must be one word. Pure.
#pragma once

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

namespace kubus {

// Returns whether the text has letters, digits or `others`, and nothing else.
inline bool consists_of_alnum_and(std::string_view others, std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || others.find(c) != others.npos;
  });
}

// Returns the word as a shell's argument, in quotes if it needs them.
inline std::string for_shell(const std::string& word) {
  if (consists_of_alnum_and("-_./=:,@+%", word)) return word;
  std::string out = "'";
  for (char c : word) out += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return out + "'";
}

}  // namespace kubus
