// Lists of address ranges as people write them. Pure.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "schemas/lib/base/ip.h"

namespace kubus::ip {

// Networks and ranges, separated by commas: "10.0.1.0/28,10.0.0.200-10.0.0.220". nullopt: one of
// them is malformed.
std::optional<std::vector<Range>> parse_range_list(std::string_view text);

// Networks, separated by commas, in their order; "" is the empty list. nullopt: one is malformed,
// or isn't written with its first address.
std::optional<std::vector<Range>> parse_networks(std::string_view text);
std::string cidrs_of(const std::vector<Range>& networks, std::string_view separator = ",");

// The addresses of a cluster's Pods or Services.
struct ClusterRanges {
  Range v4;
  std::optional<Range> v6 = {};   // with dual stack
  std::vector<Range> added = {};  // to the running cluster, of its families

  bool contains(const Range& part) const;
  // The first one is `v4` or `v6`.
  std::vector<Range> of(Family family) const;
};

// "10.244.0.0/16" or "10.244.0.0/16,fd00:10:244::/56"; nullopt: anything else. `added`: as for
// parse_networks().
std::optional<ClusterRanges> parse_cluster_ranges(std::string_view text,
                                                  std::string_view added = "");

// Each node gets a /24 and a /64 of the ranges of Pods.
constexpr int node_bits(Family family) {
  return family == Family::kV6 ? 64 : 24;
}
// Returns how many nodes get a part of this range of Pods; 0 if it is too small or too large.
uint64_t nodes_in(const Range& pods);
// Return what an option "takes …" if addresses can't be allocated from these ranges, else "".
std::string check_pod_ranges(std::string_view text);
std::string check_service_ranges(std::string_view text);

}  // namespace kubus::ip
