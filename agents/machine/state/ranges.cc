#include "agents/machine/state/ranges.h"

#include <algorithm>

#include "schemas/lib/base/range_list.h"
#include "services/common/host/interface/interfaces.h"

namespace kubus::machine {
namespace {

constexpr const char* kAddedRangesFile = "/added-pod-ranges";

bool overlaps(const std::string& list, const ip::Range& range) {
  auto ranges = ip::parse_range_list(list);
  return ranges &&
         std::ranges::any_of(*ranges, [&](const ip::Range& r) { return r.overlaps(range); });
}

}  // namespace

bool is_dual_stack(const std::string& cidr) {
  auto ranges = ip::parse_cluster_ranges(cidr);
  return ranges && ranges->v6;
}

bool overlap(const std::string& a, const std::string& b) {
  auto ranges = ip::parse_range_list(a);
  return ranges && std::ranges::any_of(*ranges, [&](const ip::Range& r) { return overlaps(b, r); });
}

bool is_local_network(const std::string& cidr) {
  return std::ranges::any_of(agents::interface_addresses(),
                             [&](const auto& own) { return overlaps(cidr, own.network); });
}

std::string read_added_ranges(const Layout& layout) {
  std::string text = read_or_empty(layout.dir + kAddedRangesFile);
  return ip::parse_networks(text) ? text : "";
}

Status write_added_ranges(const Layout& layout, const std::string& ranges, Disk& disk) {
  return disk.write(layout.dir + kAddedRangesFile, ranges, kSecretMode);
}

}  // namespace kubus::machine
