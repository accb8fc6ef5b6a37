#include "agents/proxy/ranges.h"

#include <algorithm>

#include "schemas/lib/base/strings.h"

namespace kubus::proxy {

std::vector<std::string> disjoint_ranges(const std::vector<std::string>& ranges,
                                         ip::Family family) {
  std::vector<ip::Range> parsed;
  for (const std::string& text : ranges) {
    auto range = ip::parse_range(trimmed(text, " "));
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
