// The parts of a machine's kernel that leases depend on: its clocks and the fences of sandboxes.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "bus/sim/world.h"
#include "services/common/host/node/pool/lease_ends.h"

namespace kubus::kubelet {
class LeaseEdge;
}

namespace kubus::sim {

class Cluster;
struct Machine;

// Both clocks run at the rate of one oscillator, and the wall clock jumps with the host's.
class MachineClock final : public bus::Clock {
 public:
  MachineClock(const bus::sim::World& world, bus::sim::Host& host) : world_(world), host_(host) {}

  bus::Instant now() const override;
  int64_t wall_ns() const override;
  // The timer belongs to the process of the last set_process().
  std::unique_ptr<bus::Timer> after(bus::Duration delay, std::function<void()> f) override;

  // Call it before the first reading.
  void set_drift(int64_t parts_per_million) { drift_ = parts_per_million; }
  void set_process(bus::Clock& timers) { timers_ = &timers; }
  // The monotonic clock begins at zero again.
  void boot() { booted_at_ = world_.now_ns(); }
  // The monotonic clock doesn't count that time, as after a pause of a virtual machine.
  void leave_out(bus::Duration true_time) { booted_at_ += true_time.count(); }
  // Returns the true time in which the clocks advance by that much, rounded up.
  bus::Duration true_time_of(bus::Duration time) const;

 private:
  struct Alarm;
  int64_t drift_in(int64_t true_ns) const;
  void arm(Alarm* alarm) const;

  const bus::sim::World& world_;
  bus::sim::Host& host_;
  bus::Clock* timers_ = nullptr;
  int64_t drift_ = 0, booted_at_ = 0;
};

// They outlast the kubelet, and end with the power.
struct Fences {
  struct Fence {
    pool::LeaseEnd end;
    std::unique_ptr<bus::Timer> last_moment;
  };
  bool is_open(const std::string& sandbox, const bus::Clock& clock) const;

  std::map<std::string, Fence> by_sandbox;
  pool::LeaseEnds remembered;
};

// Returns the port for one run of the machine's kubelet. A change of a fence takes up to 100 ms,
// and can be slow or fail: see Cluster::strikes(). It calls Cluster::check_servers after each
// change, and Cluster::on_containers in the last microsecond of a lease.
std::shared_ptr<kubelet::LeaseEdge> make_lease_edge(Cluster& cluster, Machine& machine,
                                                    bus::Ports ports);

}  // namespace kubus::sim
