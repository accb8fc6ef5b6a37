#include "agents/proxy/ranges.h"

#include <algorithm>

namespace kubus::proxy {
namespace {

std::string_view without_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  return text.substr(0, text.find_last_not_of(' ') + 1);
}

}  // namespace

std::vector<std::string> disjoint_ranges(const std::vector<std::string>& ranges,
                                         ip::Family family) {
  std::vector<ip::Range> parsed;
  for (const std::string& text : ranges) {
    auto range = ip::parse_range(without_spaces(text));
    if (range && range->family() == family) parsed.push_back(*range);
  }
  if (parsed.empty()) return {family == ip::Family::kV6 ? "::/128" : "0.0.0.0/32"};
  // Two ranges are disjoint, or one contains the other.
  std::sort(parsed.begin(), parsed.end(), [](const ip::Range& a, const ip::Range& b) {
    return a.first != b.first ? a.first < b.first : a.last > b.last;
  });
  std::vector<std::string> out;
  const ip::Range* last = nullptr;
  for (const ip::Range& range : parsed) {
    if (last && last->contains(range)) continue;
    if (ip::bits_of(range) == 0) return {};
    out.push_back(ip::cidr_of(range));
    last = &range;
  }
  return out;
}

}  // namespace kubus::proxy
