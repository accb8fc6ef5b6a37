// Faults around the source and the standby of a claim. The caller aims them, and they may overlap.
#pragma once

#include <functional>
#include <map>
#include <string_view>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/delays.h"
#include "tests/sim/story.h"

namespace kubus::sim {

enum class Outage : uint8_t {
  kPowerCut,
  kUnplugged,
  kFrozen,  // a pause of the machine, which its monotonic clock leaves out
  kCutFromPeer,
  kMuteToPeer,
  kCutFromBus,
  kMuteOnBus,
  kDeafOnBus,
  kKubeletPaused,
  kKubeletKilled,
  kKubeletStopped,  // by SIGTERM
  kPoolFails,
  kPoolHangs,
  kImport,
  kClockJump,
  // These hit no particular machine.
  kMajorityLost,
  kBusLost,
  kControllersPaused,
};
inline constexpr size_t kOutages = std::to_underlying(Outage::kControllersPaused) + 1;
std::string_view name_of(Outage outage);

class Outages {
 public:
  Outages(Cluster& cluster, Story& story) : cluster_(cluster), story_(story) {}

  // `peer` is the other machine of the pair.
  void begin(Outage outage, Machine& machine, const Machine& peer, bus::Duration length);
  // Ends those that have begun with that machine.
  void end_on(const Machine& machine);
  void end_all();

 private:
  using Repair = std::function<void()>;  // empty: the fault couldn't begin
  struct Running {
    Outage outage;
    const Machine* machine;
    Repair repair;
  };

  Repair cause(Outage outage, Machine& machine, const Machine& peer);
  Repair cut_power(Machine& machine);
  Repair unplug(Machine& machine);
  Repair freeze(Machine& machine);
  Repair cut_from_peer(Machine& machine, const Machine& peer);
  Repair isolate_all();
  Repair cut(const Cluster::Link& link);
  Repair pause(const std::vector<std::string>& processes, const Machine* machine);
  Repair kill(const std::vector<std::string>& processes);
  Repair stop_kubelet(const Machine& machine);
  Repair break_pool(Machine& machine, Pool::Health health);
  Repair jump_clock(Machine& machine);
  std::vector<std::string> names_of(const std::string& program, int count, int except) const;
  void end(size_t number);

  Cluster& cluster_;
  Story& story_;
  bus::Ports ports_ = cluster_.outside("outages").ports();
  Delays delays_{ports_};
  std::map<size_t, Running> running_;
  size_t next_ = 0;
};

}  // namespace kubus::sim
