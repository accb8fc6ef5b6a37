// What must hold for the keepers of machines: checked ten times a second, and in the end.
#pragma once

#include "agents/machine/members/roster.h"
#include "tests/sim/cluster/keepers.h"
#include "tests/sim/story.h"

namespace kubus::sim {

class KeeperRules {
 public:
  KeeperRules(Cluster& cluster, Keepers& keepers, Story& story);
  // Requires that all members vote, and that no fault has occurred for some seconds.
  void check_end();

 private:
  // Sees what a machine's connections see, but is never paused or killed.
  struct Witness {
    std::unique_ptr<machine::Roster> roster;
    bool isolated = false, stopped = false;
    size_t life = 0;
    bus::Duration unled{};  // for which the keeper has run since it last had a leader
  };
  void on_tick_timeout();
  void check_address();
  void check_machine(const KeptMachine& m, Witness& witness);
  void check_list(const KeptMachine& m, const machine::MachineList& expected);
  // Returns whether `holds` has been true in every call with this key for longer than `limit`.
  bool lasts(const std::string& key, bool holds, bus::Duration limit);

  Cluster& cluster_;
  Keepers& keepers_;
  Story& story_;
  bus::Clock& clock_;
  std::map<std::string, Witness> witnesses_;
  std::map<std::string, bus::Instant> since_;
  std::unique_ptr<bus::Timer> tick_;
};

}  // namespace kubus::sim
