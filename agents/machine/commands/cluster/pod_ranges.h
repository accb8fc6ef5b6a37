// The Pod ranges of a running cluster, and how many nodes use them.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/session/session.h"
#include "schemas/lib/base/range_list.h"

namespace kubus::machine::commands {

struct RangeUse {
  ip::Range range;
  uint64_t nodes = 0;
};

struct PodRanges {
  std::vector<RangeUse> ranges;      // IPv4 first
  std::vector<std::string> waiting;  // nodes without a range
  uint64_t room = 0;                 // for further nodes
};

// Reads the namespace kube-system, which has the list of added ranges.
Result<Object> get_cluster_namespace(Session& session);
// Lists all Nodes.
Result<PodRanges> read_pod_ranges(Session& session, const ClusterConfig& config);

}  // namespace kubus::machine::commands
