#include "schemas/lib/base/range_list.h"

#include <fmt/format.h>
#include <algorithm>

namespace kubus::ip {
namespace {

struct PrefixLengths {
  int min, max;
  bool allow(const Range& range) const { return min <= bits_of(range) && bits_of(range) <= max; }
};

constexpr PrefixLengths kPodsV4{8, node_bits(Family::kV4)}, kPodsV6{32, node_bits(Family::kV6)};

bool starts_with_first(std::string_view text, const Range& range) {
  return parse_address(text.substr(0, text.find('/'))) == range.first;
}

std::string check_ranges(std::string_view text, PrefixLengths v4, PrefixLengths v6,
                         std::string_view example) {
  auto ranges = parse_cluster_ranges(text);
  bool good = ranges && v4.allow(ranges->v4) && starts_with_first(text, ranges->v4);
  if (good && ranges->v6)
    good = v6.allow(*ranges->v6) && starts_with_first(text.substr(text.find(',') + 1), *ranges->v6);
  if (good) return "";
  return fmt::format(
      "takes an IPv4 network from /{} to /{} and, for dual stack, then an IPv6 network from /{} to "
      "/{}, such as {}; not \"{}\"",
      v4.min, v4.max, v6.min, v6.max, example, text);
}

}  // namespace

std::optional<std::vector<Range>> parse_range_list(std::string_view text) {
  std::vector<Range> out;
  for (size_t at = 0; at <= text.size();) {
    size_t end = std::min(text.find(',', at), text.size());
    std::string_view part = text.substr(at, end - at);
    size_t dash = part.find('-');
    std::optional<Range> range = parse_range(part);
    if (dash != std::string_view::npos) {
      auto first = parse_address(part.substr(0, dash)), last = parse_address(part.substr(dash + 1));
      if (first && last && first->family == last->family && *first <= *last)
        range = Range{*first, *last};
    }
    if (!range) return std::nullopt;
    out.push_back(*range);
    at = end + 1;
  }
  return merged(std::move(out));
}

std::optional<std::vector<Range>> parse_networks(std::string_view text) {
  std::vector<Range> out;
  for (size_t at = 0; !text.empty() && at <= text.size();) {
    size_t end = std::min(text.find(',', at), text.size());
    std::string_view part = text.substr(at, end - at);
    auto network = parse_range(part);
    if (!network || !starts_with_first(part, *network)) return std::nullopt;
    out.push_back(*network);
    at = end + 1;
  }
  return out;
}

std::string cidrs_of(const std::vector<Range>& networks, std::string_view separator) {
  std::string out;
  for (const Range& network : networks)
    out.append(out.empty() ? "" : separator) += cidr_of(network);
  return out;
}

bool ClusterRanges::contains(const Range& part) const {
  return v4.contains(part) || (v6 && v6->contains(part)) ||
         std::ranges::any_of(added, [&](const Range& r) { return r.contains(part); });
}

std::vector<Range> ClusterRanges::of(Family family) const {
  if (family == Family::kV6 && !v6) return {};
  std::vector<Range> out{family == Family::kV6 ? *v6 : v4};
  for (const Range& range : added) {
    if (range.family() == family) out.push_back(range);
  }
  return out;
}

std::optional<ClusterRanges> parse_cluster_ranges(std::string_view text, std::string_view added) {
  auto more = parse_networks(added);
  if (!more) return std::nullopt;
  size_t comma = text.find(',');
  auto v4 = parse_range(text.substr(0, comma));
  if (!v4 || v4->family() != Family::kV4) return std::nullopt;
  if (comma == std::string_view::npos) return ClusterRanges{*v4, {}, *more};
  auto v6 = parse_range(text.substr(comma + 1));
  if (!v6 || v6->family() != Family::kV6) return std::nullopt;
  return ClusterRanges{*v4, v6, *more};
}

uint64_t nodes_in(const Range& pods) {
  if (!(pods.family() == Family::kV6 ? kPodsV6 : kPodsV4).allow(pods)) return 0;
  return uint64_t{1} << (node_bits(pods.family()) - bits_of(pods));
}

std::string check_pod_ranges(std::string_view text) {
  return check_ranges(text, kPodsV4, kPodsV6, "10.244.0.0/16,fd00:10:244::/56");
}

std::string check_service_ranges(std::string_view text) {
  return check_ranges(text, {8, 28}, {64, 124}, "10.96.0.0/16,fd00:10:96::/112");
}

}  // namespace kubus::ip
