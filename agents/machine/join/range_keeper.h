// Keeps this machine's list of added Pod ranges and its use of WireGuard current. Reports its own
// networks, which new ranges must not overlap, and whether it can use WireGuard. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agents/machine/state/config.h"
#include "bus/kit/client.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::machine {

// Returns the networks of this machine's interfaces and the ranges of its other clusters.
std::vector<ip::Range> other_networks(const ClusterConfig& config, const Layout& layout);

// Writes the list of the namespace kube-system to disk if it differs, and then has the supervisor
// restart the components that use it. For children of the supervisor.
Status adopt_added_ranges(const Layout& layout, const Object& cluster);

// For a machine with the permissions of a node, which can't follow the namespace.
class RangeKeeper {
 public:
  RangeKeeper(bus::Ports ports, kit::ClientOptions client, ClusterConfig config, Layout layout);

  // Call it with each version of this machine's Node.
  void on_node(const Object& node);

 private:
  void read_ranges();
  void report_networks();

  bus::Ports ports_;
  kit::Client client_;
  ClusterConfig config_;
  Layout layout_;
  Object node_;
  std::optional<std::string> announced_;  // the list and the network on the Node
  std::unique_ptr<bus::Timer> read_timer_, report_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::machine
