// Users' text for terminals and log files.
#pragma once

#include <string>
#include <string_view>

namespace kubus {

// Returns the text as one line that can't control a terminal. Control characters are written as
// JSON escapes them (\n, \u001b, \u009b), and bytes that aren't UTF-8 as \x9b. Backslashes stay, so
// a second call changes nothing.
std::string printable(std::string_view text);

// The same for a stream of lines that arrives in pieces. Keeps newlines and tabs.
class PrintableLines {
 public:
  // Returns the piece escaped. A character that is cut off is returned with the next piece.
  std::string add(std::string_view piece);

 private:
  std::string rest_;
};

}  // namespace kubus
