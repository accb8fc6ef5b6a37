// Decides which Services of type LoadBalancer can have their ports on this node's addresses, and
// reports that to the cloud controller. A Service gives way to the machine within a second, also
// while the bus is unavailable. Idle while no Service requests the addresses. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/ports/ports.h"
#include "services/common/host/sockets/listeners.h"
#include "services/common/kinds/balancing/node_addresses.h"

namespace kubus::proxy {

struct MachinePorts {
  std::function<std::vector<sockets::Listener>()> listeners = {};  // empty: there are none
  std::set<int> of_kubus = {}, of_ingress = {};  // TCP ports, whether or not a program listens
  bool restricts_clients = true;  // whether the dataplane supports loadBalancerSourceRanges
};

class FreePorts {
 public:
  // `changed` is called with a Service for which update() would return another result.
  FreePorts(bus::Ports ports, kit::Client& client, std::string node, MachinePorts machine,
            std::function<void(const std::string& service)> changed);
  FreePorts(const FreePorts&) = delete;

  void set_addresses(std::vector<std::string> addresses);
  // Returns the node's addresses if the Service requests them and all its ports are free. `service`
  // is empty after its deletion.
  std::vector<std::string> update(const std::string& key, const Object& service);
  bool idle() const { return requests_.empty(); }

 private:
  struct Request {
    Object service;
    std::string obstacle;  // "": none
  };
  void on_timeout();
  void read_listeners();
  void check_all();
  std::string obstacle_of(const Object& service) const;
  void report_soon();

  bus::Ports ports_;
  kit::Client& client_;
  std::string node_;
  MachinePorts machine_;
  std::function<void(const std::string&)> changed_;
  kit::Informer pods_;  // of this node, from the first request on
  bool follows_pods_ = false;
  std::vector<std::string> addresses_;
  std::map<std::string, Request> requests_;           // by Service
  std::map<balancing::Port, bus::Instant> listened_;  // when a socket was last seen
  std::multiset<balancing::Port> host_ports_;
  int turns_ = 0;
  std::unique_ptr<bus::Timer> check_timer_, report_timer_;
};

}  // namespace kubus::proxy
