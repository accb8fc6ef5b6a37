#include "services/controllers/portowners/plan.h"

#include <algorithm>
#include <map>
#include <set>

namespace kubus::controllers::portowners {

using machine_ports::Use;
using machine_ports::Uses;

Holders next_holders(const machine_ports::Record& record, const Uses& present,
                     const std::function<bool(const Use&)>& returns) {
  // All annotations of a Node share 256 KiB.
  constexpr size_t kMaxPerNamespace = 100, kMaxBytes = size_t{128} * 1024;
  Holders out;
  std::set<Use> all(present.begin(), present.end());
  for (const Use& holder : record.holders) {
    auto overlaps = [&](const Use& other) { return other.overlaps(holder); };
    // The proxy gives a load balancer's port to a program, which would get no error otherwise.
    const bool yields =
        holder.kind() == "service" && std::ranges::any_of(record.listeners, overlaps);
    auto is_reassigned = [&](const Use& use) { return overlaps(use) && use.owner != holder.owner; };
    if (record.exclusive && std::ranges::any_of(record.assignments, is_reassigned)) continue;
    if (yields || std::ranges::any_of(present, overlaps) || !returns(holder)) continue;
    all.insert(holder);
    out.has_absent = true;
  }
  std::map<std::string_view, size_t> counts;
  size_t bytes = 0;
  for (const Use& use : all) {
    if (++counts[use.ns()] > kMaxPerNamespace) continue;
    bytes += machine_ports::encode({use}).size();
    if (bytes <= kMaxBytes) out.all.push_back(use);
  }
  return out;
}

}  // namespace kubus::controllers::portowners
