// Brings a machine of the control plane back to the bus as soon as a cut of its network has ended.
// Loop thread only.
//
// The routes between bus servers don't recover in time by themselves: TCP doubles its wait after
// each lost retransmission, nats-server 2.9 doesn't ping a route that it writes to, and it dials a
// closed one only every 2 s. A server that starts dials at once. So while this machine hears no
// leader, it probes the others, and restarts its bus server when an unreachable one responds.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "agents/machine/state/control_plane.h"
#include "bus/ports/ports.h"
#include "bus/subjects.h"

namespace kubus::machine {

struct RouteWatchEdges {
  std::function<std::vector<PlaneMachine>()> other_machines;
  // Begins a connection to the machine's port for routes. Calls the function later if the machine
  // accepts or refuses it, unless the result has been destroyed.
  std::function<std::shared_ptr<void>(const PlaneMachine&, std::function<void(bool accepted)>)>
      probe;
  std::function<void()> restart_bus;
};

class RouteWatch {
 public:
  RouteWatch(bus::Ports ports, const ClusterName& cluster, RouteWatchEdges edges);
  RouteWatch(const RouteWatch&) = delete;

 private:
  struct Target {
    PlaneMachine machine;
    std::deque<std::shared_ptr<void>> probes = {};
  };

  void on_status(const bus::Message& message);
  void await_leader(bus::Duration patience);
  void begin_round();
  void send_probes(int times);
  void on_answer(const std::string& name, bool accepted);

  bus::Ports ports_;
  bus::Subjects subjects_;
  RouteWatchEdges edges_;
  std::map<std::string, bus::Instant> heard_;  // by member
  std::map<std::string, Target> targets_;      // machines that haven't answered a probe
  bool missed_heads_ = false, lost_requests_ = false, was_connected_ = false;
  std::unique_ptr<bus::Timer> timer_, link_timer_;
  std::unique_ptr<bus::Subscription> statuses_, states_;
};

}  // namespace kubus::machine
