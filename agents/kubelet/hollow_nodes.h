// Many simulated nodes in one process, for scale tests: real kubelets, each with its own name,
// actor and lane, over one connection to the bus. Their runtimes are fakes, and nothing is on disk.
// Loop thread only.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "agents/kubelet/fake/fake_network.h"
#include "agents/kubelet/fake/fake_runtime.h"
#include "agents/kubelet/kubelet.h"
#include "agents/kubelet/shared_bus.h"

namespace kubus::kubelet {

// Returns the names "hollow-0", "hollow-1", …; the bus permissions are made for the same names.
std::string hollow_name(const std::string& prefix, int number);

// The parts that a kubelet runs on; they outlive it.
class HollowMachine {
 public:
  explicit HollowMachine(bus::Clock& clock);
  FakeRuntime runtime;
  FakeNetwork network;
};

struct HollowOptions {
  ClusterName cluster;
  std::string prefix = "hollow", address = "127.0.0.1", version;
  size_t first = 0;    // the number of the first node
  size_t windows = 0;  // the last nodes
  Machine machine = hollow_machine();
  nodes::Labels labels = {};
  std::vector<nodes::Taint> taints = {};
  bus::Duration list_every = std::chrono::seconds(10);
  // The delay between the starts of two nodes, which also spreads their heartbeats.
  bus::Duration start_every = std::chrono::milliseconds(1);

  // Larger than any test's Pods need.
  static Machine hollow_machine();
};

class HollowNodes {
 public:
  // Starts one node for each machine. `machines` must outlive it.
  HollowNodes(bus::Ports ports, std::vector<std::unique_ptr<HollowMachine>>& machines,
              HollowOptions options);
  HollowNodes(const HollowNodes&) = delete;

  size_t started() const { return kubelets_.size(); }

 private:
  void start_next();

  SharedBus bus_;
  bus::Ports ports_;
  std::vector<std::unique_ptr<HollowMachine>>& machines_;
  HollowOptions options_;
  bus::Instant began_;
  std::vector<std::unique_ptr<Kubelet>> kubelets_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::kubelet
