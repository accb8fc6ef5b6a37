// The part of a file that a request wants. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kubus::images {

struct Range {
  uint64_t first = 0;
  std::optional<uint64_t> last;  // nullopt: to the end
  uint64_t tail = 0;             // instead of both: so many bytes at the end

  bool whole() const { return first == 0 && !last && tail == 0; }
};

// Reads the header Range. Everything but one valid range counts as absent: the
// whole file is then a valid answer.
Range read_range(std::string_view header);
// Returns the value of the header Range; "" for the whole file.
std::string range_text(const Range& range);

}  // namespace kubus::images
