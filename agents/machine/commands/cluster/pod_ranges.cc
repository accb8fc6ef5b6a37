#include "agents/machine/commands/cluster/pod_ranges.h"

#include <algorithm>

#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_range.h"

namespace kubus::machine::commands {

Result<Object> get_cluster_namespace(Session& session) {
  return session.get({&schema::builtin_kind("", "namespaces"), "", "kube-system"});
}

Result<PodRanges> read_pod_ranges(Session& session, const ClusterConfig& config) {
  auto cluster = get_cluster_namespace(session);
  if (!cluster) return cluster.error();
  auto all = ip::parse_cluster_ranges(
      config.pod_cidr, cluster->annotation(pod_network::kAddedRangesAnnotation).value_or(""));
  if (!all) return Error(Code::kInternal, "the cluster's Pod ranges are malformed");
  auto nodes = session.list_all(schema::builtin_kind("", "nodes"), "", "", "");
  if (!nodes) return nodes.error();
  PodRanges out{.room = UINT64_MAX};
  for (ip::Family family : ip::kFamilies) {
    uint64_t room = 0;
    for (const ip::Range& range : all->of(family)) {
      auto used = static_cast<uint64_t>(std::ranges::count_if(nodes->items, [&](const Object& n) {
        auto own = agents::pod_range_of(n, family);
        return own && range.contains(*own);
      }));
      out.ranges.push_back({range, used});
      room += ip::nodes_in(range) - std::min(used, ip::nodes_in(range));
    }
    if (!all->of(family).empty()) out.room = std::min(out.room, room);
  }
  for (const Object& node : nodes->items) {
    if (!agents::pod_range_of(node, ip::Family::kV4)) out.waiting.emplace_back(node.name());
  }
  return out;
}

}  // namespace kubus::machine::commands
