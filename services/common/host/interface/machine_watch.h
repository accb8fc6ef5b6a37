// Finds the cluster's dead machines without the store, by probing the address of each one's bridge.
// A machine is known by the range of its Pods, so with dual stack it counts twice. Loop thread
// only.
//
// Each second, up to 50 machines are probed in turn, and also those that have just failed to
// answer.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/interface/machines.h"

namespace kubus::agents {

// Returns the address of the bridge in a node's range of Pods.
inline ip::Address bridge_address(const ip::Range& pods) {
  return pods.first + 1;
}

// The ranges of machines that have missed three probes in a row.
struct Silence {
  std::set<ip::Range> all;
  // Those that have ever answered. Others may be behind a firewall, with a proxy of an earlier
  // release.
  std::set<ip::Range> lost;
  friend bool operator==(const Silence&, const Silence&) = default;
};

// Whether the text is an address in one of these ranges of nodes.
bool is_on(const std::set<ip::Range>& machines, std::string_view address);

struct MachineWatchOptions {
  std::function<void(const Silence&)> changed;
  // Called with the machines whose Pods may be gone: they are lost for 5 or 15 seconds, or have
  // returned and may have booted. May be empty.
  std::function<void(const std::set<ip::Range>&)> check_connections = {};
  // Gets a file with the machines that have answered, so one that stays off after a power cut of
  // all is lost too. "": none.
  std::string directory = {};
  // The kernel. These run on a worker.
  std::function<std::set<ip::Range>()> ranges = routed_node_ranges;
  std::function<decltype(agents::probe)> probe = agents::probe;
};

class MachineWatch {
 public:
  MachineWatch(bus::Ports ports, MachineWatchOptions options);
  MachineWatch(const MachineWatch&) = delete;

 private:
  struct Machine {
    bool routed = true;
    int misses = 0;  // in a row
  };
  struct Round {
    std::set<ip::Range> routed;
    std::map<ip::Address, ProbeAnswer> answers;
  };
  std::set<ip::Address> next_targets();
  void begin_round();
  void end_round(const Round& round);
  void report();
  void save_answered();

  bus::Ports ports_;
  MachineWatchOptions options_;
  std::map<ip::Range, Machine> machines_;
  std::set<ip::Range> answered_;
  bool unsaved_ = false;  // the file lacks some of them
  size_t turn_ = 0;
  Silence silence_;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::agents
