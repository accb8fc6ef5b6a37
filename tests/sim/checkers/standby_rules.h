// Plays the applications of claims with standbys: each write puts the same new text into all claims
// of its container. Checks the machines' files against the switches that the store has committed.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "services/common/kinds/storage/moves.h"
#include "tests/sim/checkers/chronicle.h"

namespace kubus::sim {

class StandbyRules {
 public:
  StandbyRules(Cluster& cluster, Chronicle& chronicle, Story& story);
  ~StandbyRules();

  // Lets each running container write once, unless its application is idle for a while.
  void write();
  // Returns "" if all lost writes are set aside, each standby equals its source, and nothing else
  // is left on the machines.
  std::string untidy() const;

 private:
  struct Version {
    std::string rows;
    int64_t time = 0;  // in Unix seconds
  };
  // What a failover has left on its source.
  struct OldFiles {
    const Machine* machine = nullptr;
    int power_offs = 0;     // the machine's containers may go on while it has this many
    std::string lost_rows;  // "": the standby had everything
  };
  struct Application {
    std::map<std::string, std::string> nodes;  // by volume, as the store has them
    Machine* valid = nullptr;
    std::vector<Version> versions = {Version()};  // of the valid files
    std::optional<std::string> reverts_to;
    std::vector<OldFiles> old_files;
    int64_t idle_until = 0;
  };

  Application& application_of(std::string_view claim);
  Machine& machine_named(std::string_view name) const;
  void catch_up();
  void on_event(const kit::EventView& event);
  void on_revert(const Object& object);
  void on_switch(const moves::Move& move);
  void check_failover(Application& app, const moves::Move& move, const std::string& rows);
  void check_valid_copy(const std::string& name, Application& app);
  void run_container(Machine& machine, const std::string& id, const std::string& name);
  bool is_set_aside(const Application& app, const OldFiles& old) const;
  std::string leftover_on(const Machine& machine) const;

  Cluster& cluster_;
  Chronicle& chronicle_;
  Story& story_;
  bus::Ports ports_;
  std::map<std::string, Application> applications_;
  std::set<std::string> handled_;  // uids of moves and reverts
  uint64_t revision_ = 0;
  size_t writes_ = 0;
};

}  // namespace kubus::sim
