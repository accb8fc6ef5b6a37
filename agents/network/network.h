// Follows the Nodes and keeps this machine's routes to their Pods right. While the bus is
// unavailable, the last known Nodes count. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agents/network/routes/plan.h"
#include "agents/network/wireguard/mesh.h"
#include "agents/network/wireguard/reporter.h"
#include "bus/kit/client.h"
#include "bus/kit/selection.h"
#include "bus/ports/ports.h"

namespace kubus::network {

struct NetworkOptions {
  kit::ClientOptions client;
  Cluster cluster;
  Machines kept;  // of an earlier run
  // Called after changes; in a large cluster up to some seconds later. May be empty.
  std::function<void(const Machines&)> keep;
  Device* device = nullptr;  // set with `cluster.wireguard`
  // Whether the tunnel was blocked in an earlier run, and what keeps that for the next. May be
  // empty.
  bool was_blocked = false;
  std::function<void(bool)> keep_blocked = {};
};

class Network {
 public:
  Network(bus::Ports ports, Kernel& kernel, NetworkOptions options);
  Network(const Network&) = delete;

 private:
  void on_synced();
  void on_node(const kit::Informer::Change& change);
  void keep();
  void arm();
  void arm_all();
  void update();
  void update_routes();
  void publish();
  bool update_changed();
  State plan_for(const Machines& machines);
  void report(const Status& status, size_t routes);

  bus::Ports ports_;
  Kernel& kernel_;
  NetworkOptions options_;
  kit::Client client_;
  kit::Selection nodes_;
  Machines machines_;
  // The machines that differ from what the kernel has, as they were; nullopt: it is new.
  std::map<std::string, std::optional<Machine>> changed_;
  bool all_changed_ = true;
  std::optional<Tunnel> tunnel_;  // as last planned
  std::string trouble_;           // the last logged failure
  size_t routes_ = 0;
  Reporter reporter_;
  std::optional<Mesh> mesh_;
  std::unique_ptr<bus::Timer> timer_, retry_timer_, keep_timer_;
};

}  // namespace kubus::network
