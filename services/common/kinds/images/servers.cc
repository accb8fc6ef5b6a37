#include "services/common/kinds/images/servers.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "schemas/lib/base/lookup.h"
#include "services/common/host/node/kubelet_address.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/kinds/images/pushed.h"

namespace kubus::pushed {

std::optional<Rank> rank_of(const Object& node) {
  const auto* status = node.as<core::v1::Node>()->status();
  if (!node.annotation(kPortAnnotation) || status_of_condition(status, "Ready") != "True" ||
      status_of_condition(status, "MachineUnreachable") == "True")
    return std::nullopt;
  // Machines behind different NATs don't reach each other.
  return Rank(node.label(kKeeperLabel) == "false", node.label(kKeeperLabel) != "true",
              node.annotation(pod_network::kTunnelAddressAnnotation).has_value(),
              node.meta().creation_timestamp().value_or(0), node.name());
}

std::vector<Server> servers_of(std::vector<Object> nodes) {
  std::erase_if(nodes, [](const Object& node) { return !rank_of(node); });
  // With clang, the libstdc++ of Debian 13 fails to compare optional tuples.
  std::ranges::sort(nodes, std::less(), [](const Object& node) { return *rank_of(node); });
  std::vector<Server> out;
  for (const Object& node : nodes) {
    out.push_back({std::string(node.name()),
                   fmt::format("{}:{}", kubelet_address(*node.as<core::v1::Node>()).address,
                               *node.annotation(kPortAnnotation)),
                   fmt::format("{}/{}", node.label("kubernetes.io/os").value_or(""),
                               node.label("kubernetes.io/arch").value_or(""))});
  }
  return out;
}

}  // namespace kubus::pushed
