#include "services/controllers/job/indexes.h"

#include <algorithm>
#include <optional>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::controllers::job {
namespace {

std::optional<int64_t> parse_index(std::string_view text) {
  auto value = parse_integer<int64_t>(text);
  return value && *value >= 0 ? value : std::nullopt;
}

}  // namespace

Indexes Indexes::parse(std::string_view text, int64_t limit) {
  Indexes out;
  while (!text.empty()) {
    std::string_view part = take_until(&text, ',');
    size_t dash = part.find('-');
    auto first = parse_index(part.substr(0, dash));
    auto last = dash == std::string_view::npos ? first : parse_index(part.substr(dash + 1));
    if (first && last && *first < limit) out.add(*first, std::min(*last, limit - 1));
  }
  return out;
}

// Merges the range with those that it overlaps or touches.
void Indexes::add(int64_t first, int64_t last) {
  if (last < first) return;
  auto begin = std::partition_point(ranges_.begin(), ranges_.end(),
                                    [&](const Range& r) { return r.last + 1 < first; });
  auto end = begin;
  for (; end != ranges_.end() && end->first <= last + 1; ++end) {
    first = std::min(first, end->first);
    last = std::max(last, end->last);
  }
  ranges_.insert(ranges_.erase(begin, end), {first, last});
}

void Indexes::add(const Indexes& others) {
  for (const Range& r : others.ranges_) add(r.first, r.last);
}

int64_t Indexes::next_free(int64_t from) const {
  auto at = std::partition_point(ranges_.begin(), ranges_.end(),
                                 [&](const Range& r) { return r.last < from; });
  return at != ranges_.end() && at->first <= from ? at->last + 1 : from;
}

bool Indexes::has(int64_t index) const {
  return next_free(index) != index;
}

int64_t Indexes::size() const {
  int64_t out = 0;
  for (const Range& r : ranges_) out += r.last - r.first + 1;
  return out;
}

int64_t Indexes::common(const Indexes& other) const {
  Indexes both = *this;
  both.add(other);
  return size() + other.size() - both.size();
}

std::string Indexes::text() const {
  std::string out;
  for (const Range& r : ranges_) {
    if (!out.empty()) out += ",";
    out += std::to_string(r.first);
    if (r.last > r.first) out += (r.last > r.first + 1 ? "-" : ",") + std::to_string(r.last);
  }
  return out;
}

}  // namespace kubus::controllers::job
