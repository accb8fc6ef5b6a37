// Reports the ports on which the machine's programs listen, and keeps new Pods from them. A
// hostPort is translated before a program gets the packet, so the kernel sees no conflict. Loop
// thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "agents/kubelet/node/node_agent.h"
#include "services/common/host/sockets/listeners.h"
#include "services/common/kinds/machine_ports/owners.h"

namespace kubus::kubelet {

struct PortWatchOptions {
  std::function<std::vector<sockets::Listener>()> listeners = {};  // null: nothing is watched
  std::vector<int> of_ingress = {};
  bus::Duration uptime = {};  // of the machine
};

class PortWatch {
 public:
  PortWatch(bus::Clock& clock, NodeAgent& node, PortWatchOptions options,
            std::vector<int> of_kubus);
  PortWatch(const PortWatch&) = delete;

  // For a Pod's first sandbox. kConflict: the machine owns one of its host ports. kUnavailable: the
  // owners aren't known without the control plane.
  Status check(const Object& pod);

 private:
  // Returns the Node's record with all present listeners.
  machine_ports::Record refresh();

  bus::Clock& clock_;
  NodeAgent& node_;
  PortWatchOptions options_;
  std::vector<int> of_kubus_;
  bus::Instant end_of_boot_;
  std::map<machine_ports::Use, bus::Instant> kept_until_;
  std::set<machine_ports::Use> seen_;  // in the last reading
  std::unique_ptr<bus::Timer> timer_;  // from the first sight of the Node on
};

}  // namespace kubus::kubelet
