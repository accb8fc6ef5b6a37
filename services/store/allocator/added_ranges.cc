#include "services/store/allocator/added_ranges.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "schemas/lib/token/machine.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_network/node_route.h"
#include "services/common/host/node/pod_range.h"
#include "services/store/allocator/each_object.h"

namespace kubus::store {
namespace {

// Firewalls get a rule for each pair of ranges.
constexpr size_t kMaxAddedRanges = 16;
// Loopback, link-local, multicast and the like.
constexpr const char* kSpecialNetworks =
    "0.0.0.0/8,127.0.0.0/8,169.254.0.0/16,224.0.0.0/3,::/8,fe80::/10,ff00::/8";

std::vector<ip::Range> networks_in(std::string_view text) {
  return ip::parse_networks(text).value_or(std::vector<ip::Range>());
}

// Returns "" unless the range overlaps one of `others`.
std::string overlap_with(const ip::Range& range, const std::vector<ip::Range>& others,
                         std::string_view what) {
  for (const ip::Range& other : others) {
    if (range.overlaps(other))
      return fmt::format("{} overlaps {}, {}", ip::cidr_of(range), ip::cidr_of(other), what);
  }
  return "";
}

std::string check_in_cluster(const ip::Range& range, const ip::ClusterRanges& pods,
                             const ClusterAllocator& allocator) {
  ip::Family family = range.family();
  if (pods.of(family).empty())
    return fmt::format("{} is an IPv6 range, but the cluster isn't dual-stack", ip::cidr_of(range));
  if (ip::nodes_in(range) == 0)
    return fmt::format("{} must be a {}", ip::cidr_of(range),
                       family == ip::Family::kV6 ? "/32 to /64" : "/8 to /24");
  std::string wrong = overlap_with(range, pods.of(family), "a Pod range of the cluster");
  if (wrong.empty())
    wrong =
        overlap_with(range, networks_in(allocator.cluster_ip_range(family)), "the Service range");
  if (wrong.empty())
    wrong = overlap_with(range, networks_in(kSpecialNetworks), "which is reserved");
  return wrong;
}

std::string check_on_node(const ip::Range& range, const Object& node) {
  std::string name(node.name());
  auto networks = networks_in(node.annotation(pod_network::kNetworksAnnotation).value_or(""));
  if (auto address = pod_network::internal_address_of(node, range.family()))
    networks.push_back({*address, *address});
  std::string wrong = overlap_with(range, networks, "a network of the node " + name);
  // The allocator takes over ranges of the usual size that an operator has assigned.
  auto own = agents::pod_range_of(node, range.family());
  if (wrong.empty() && own && ip::nodes_in(*own) != 1)
    wrong = overlap_with(range, {*own}, "the Pod range of the node " + name);
  return wrong;
}

std::string check_machines(const View& view) {
  constexpr size_t kMaxNames = 20;
  std::vector<std::string> names;
  each_object(view, schema::builtin_kind("kubus.io", "nodecredentials"), [&](const Object& o) {
    if (!token::is_later_release(o.annotation(token::kReleaseAnnotation).value_or(""),
                                 pod_network::kLastReleaseWithOneRange))
      names.emplace_back(o.name());
  });
  if (names.empty()) return "";
  if (size_t count = names.size(); count > kMaxNames) {
    names.resize(kMaxNames);
    names.push_back(fmt::format("and {} more", count - kMaxNames));
  }
  return fmt::format(
      "these machines run programs that can't reach Pods in an added range: {}; run `kubus "
      "upgrade` first. Remove one that waits for a range with `kubus node remove`, and let it join "
      "with new programs",
      fmt::join(names, ", "));
}

}  // namespace

std::string check_added_ranges(std::string_view before, std::string_view now,
                               const ClusterAllocator& allocator, const View& view) {
  auto wanted = ip::parse_networks(now);
  if (!wanted)
    return "must be networks that start with their first address, such as 10.245.0.0/16, "
           "separated by commas";
  if (wanted->size() > kMaxAddedRanges)
    return fmt::format("up to {} ranges can be added", kMaxAddedRanges);
  ip::ClusterRanges pods = allocator.pod_ranges();
  pods.added = networks_in(before);
  size_t known = pods.added.size();
  if (wanted->size() < known || !std::equal(pods.added.begin(), pods.added.end(), wanted->begin()))
    return fmt::format("Pod ranges can't be changed or removed; it must start with {}", before);
  wanted->erase(wanted->begin(), wanted->begin() + static_cast<ptrdiff_t>(known));
  std::string wrong;
  for (const ip::Range& range : *wanted) {
    if (wrong.empty()) wrong = check_in_cluster(range, pods, allocator);
    pods.added.push_back(range);
  }
  if (!wrong.empty() || wanted->empty()) return wrong;
  each_object(view, schema::builtin_kind("", "nodes"), [&](const Object& node) {
    for (const ip::Range& range : *wanted) {
      if (wrong.empty()) wrong = check_on_node(range, node);
    }
  });
  return wrong.empty() ? check_machines(view) : wrong;
}

}  // namespace kubus::store
