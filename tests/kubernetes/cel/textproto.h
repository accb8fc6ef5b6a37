// Reads protobuf's text format without a schema.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::cel {

struct TextField {
  std::string name;
  std::string text;               // of a scalar, without quotes and escapes
  std::vector<TextField> fields;  // of a message

  // Returns the first field of that name, or null.
  const TextField* find(std::string_view wanted) const;
  // Returns an empty field if there is none.
  const TextField& operator[](std::string_view wanted) const;
};

// Returns nothing if the text is malformed.
std::optional<TextField> read_textproto(std::string_view text);

}  // namespace kubus::cel
