// Colours and widths of text for people.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kubus::cli {

enum class Color : uint8_t { kNone = 0, kBold = 1, kDim = 2, kRed = 31, kGreen, kYellow };

struct TextStyle {
  size_t width = 0;  // in columns; 0: no limit
  bool color = false;

  // Only a terminal has a width and colours. NO_COLOR and TERM=dumb turn colours off.
  static TextStyle of_standard_output();

  // The result is for write_unescaped(), so `text` must be printable().
  std::string paint(Color with, std::string_view text) const;
};

// Returns the columns that UTF-8 text takes on a terminal.
size_t columns_of(std::string_view text);
// Returns the text, or its start and "…" if it takes more than `width` columns. 0: no limit.
std::string shortened(std::string_view text, size_t width);

}  // namespace kubus::cli
