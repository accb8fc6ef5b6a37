// Plays the applications of claims with standbys: each write puts the same new text into all claims
// of its container. Checks the machines' files against the switches that the store has committed.
// A container writes while it runs, but only the writes of one that serves are acknowledged.
#pragma once

#include <map>
#include <optional>
#include <span>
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
    int64_t time = 0;                               // in Unix seconds, by the machine's clock
    std::optional<bus::Instant> acknowledged = {};  // in true time
    std::string revert = {};                        // the uid of the one that has brought it back
  };
  // What a failover has left on its source.
  struct OldFiles {
    const Machine* machine = nullptr;
    int power_offs = 0;      // the machine's containers may go on while it has this many
    std::string lost_rows;   // "": the standby had everything
    bool may_serve = false;  // a person has failed over from a source without a lease
  };
  struct Application {
    std::map<std::string, std::string> nodes;  // by volume, as the store has them
    Machine* valid = nullptr;
    std::vector<Version> versions = {Version()};  // of the valid files
    std::optional<Version> reverts_to;
    std::vector<OldFiles> old_files;
    int64_t idle_until = 0;
  };

  Application& application_of(std::string_view claim);
  void catch_up();
  void on_event(const kit::EventView& event);
  void on_standby(const Object& object);
  void on_revert(const Object& object);
  void on_switch(const moves::Move& move);
  void check_failover(Application& app, const moves::Move& move, const std::string& rows);
  void check_automatic_loss(const moves::Move& move, std::span<const Version> lost);
  void note_revert(const std::string& uid, std::set<std::string>* into);
  void on_answer(const std::string& subject, const kubelet::PeerAnswer& answer);
  void check_servers();
  void check_valid_copy(const std::string& name, Application& app);
  OldFiles* old_files_on(Application& app, const Machine& machine);
  void run_container(Machine& machine, const kubelet::ContainerStatus& container);
  void write_valid_copy(Application& app, bool is_acknowledged);
  std::string commit(const Application& app, Machine& machine);
  bool is_set_aside(const Application& app, const OldFiles& old) const;
  std::string leftover_on(const Machine& machine) const;

  Cluster& cluster_;
  Chronicle& chronicle_;
  Story& story_;
  bus::Ports ports_;
  std::map<std::string, Application> applications_;
  std::set<std::string> handled_;  // uids of moves and reverts
  // Uids of standbys: with a lease that the target hasn't waived, and with a waiver in the store.
  std::set<std::string> leased_, alone_;
  std::set<std::string> succeeded_reverts_, lost_reverts_;  // lost: by automatic failovers
  uint64_t revision_ = 0;
  size_t writes_ = 0;
};

}  // namespace kubus::sim
