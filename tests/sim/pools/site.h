// A simulated cluster of two machines with real pools, and the applications on it.
#pragma once

#include <list>
#include <optional>

#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/standbys.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/pools/adapters.h"
#include "tests/sim/pools/application.h"
#include "tests/sim/pools/person.h"

namespace kubus::sim::pools {

class Site {
 public:
  explicit Site(uint64_t seed);
  ~Site();

  // Creates its objects, and waits for its container.
  Application& deploy(Application application);

  Machine& machine(size_t index) const { return *cluster.machines().at(index); }
  Machine& machine_named(std::string_view name) const {
    return machine(name == machine(0).name ? 0 : 1);
  }
  Machine& peer_of(const Machine& one) const { return machine(&one == &machine(0) ? 1 : 0); }
  // The machine of its volumes, according to the store.
  Machine& home_of(const Application& application);
  bool runs(const Application& application);
  std::optional<standbys::Standby> standby_of(const Application& application);

  std::string folder_of(const snapshots::Snapshot& snapshot) const;

  void power_off(Machine& machine);
  void power_on(Machine& machine);

  int64_t now() { return ports_.clock.wall_seconds(); }
  // Lets virtual time pass until `done`. Returns false if `limit` passes first.
  bool await(const std::function<bool()>& done, bus::Duration limit);

  Cluster cluster;
  Person person;
  std::list<Application> applications;
  LastRounds last_rounds;

 private:
  void clean_pools();

  bus::Ports ports_;
  std::unique_ptr<bus::Timer> cleaner_;
};

std::string live_path(const Machine& machine, const Claim& claim);

}  // namespace kubus::sim::pools
