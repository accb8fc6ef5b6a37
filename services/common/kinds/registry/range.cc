#include "services/common/kinds/registry/range.h"

#include "schemas/lib/base/numbers.h"

namespace kubus::images {
namespace {

constexpr std::string_view kUnit = "bytes=";

}  // namespace

Range read_range(std::string_view header) {
  if (constexpr std::string_view kTail = "bytes=-"; header.starts_with(kTail))
    return {.tail = parse_integer<uint64_t>(header.substr(kTail.size())).value_or(0)};
  size_t dash = header.find('-');
  if (!header.starts_with(kUnit) || dash == header.npos) return {};
  auto first = parse_integer<uint64_t>(header.substr(kUnit.size(), dash - kUnit.size()));
  std::string_view end = header.substr(dash + 1);
  auto last = parse_integer<uint64_t>(end);
  if (!first || (!end.empty() && (!last || *last < *first))) return {};
  return {*first, last};
}

std::string range_text(const Range& range) {
  if (range.tail > 0) return "bytes=-" + std::to_string(range.tail);
  if (range.whole()) return "";
  return std::string(kUnit) + std::to_string(range.first) + "-" +
         (range.last ? std::to_string(*range.last) : "");
}

}  // namespace kubus::images
