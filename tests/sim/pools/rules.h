// The four properties that README.md states. They are checked on the disks and through the API.
#pragma once

#include <map>

#include "agents/kubelet/storage/pool/catalog.h"
#include "tests/sim/pools/disks.h"
#include "tests/sim/pools/site.h"

namespace kubus::sim::pools {

enum class Property : uint8_t { kClaimsWrite = 1, kNewerFilesStay, kOffersHold, kHoldersAreSeen };

// A release, or an undo with data.
struct Command {
  uint64_t revision = 0;
  Ledger before;
  bool must_be_offered = false;  // nothing gives its snapshot a reason to go
};

class Rules {
 public:
  // Gets the first violation of each property.
  using Report = std::function<void(Property, const std::string&)>;
  Rules(Site& site, Report report);
  ~Rules();

  void violate(Property property, const std::string& how);
  // For the rest after each step.
  void check_all();

  // ---- 1 ----
  // Whether the pool can have the result of such a write beside all that must stay.
  bool fits(const Machine& machine, const Application& application,
            const std::map<std::string, int>& parts_by_claim, int64_t part_bytes);

  // ---- 2 ----
  // Checks and adopts the files that a container finds on the machine.
  void check_found(const Machine& machine, Application* application);
  // Returns the standby's copy on a machine that runs; empty if it has none.
  static Ledger copy_on(const Machine& machine, const Application& application);
  void note_deletion(const Object& snapshot);
  // For a fault or an order that destroys files by itself: only what is left stays owed. Both
  // machines must have their pools.
  void forgive_losses(bool with_standbys);

  // ---- 3 ----
  std::vector<Command> commands;  // of the first application

 private:
  enum class Keeper : uint8_t { kNobody, kKubus, kUser, kSetAside };
  Keeper keeper_of(const Subvolume& snapshot) const;
  Ledger kept_writes(const Claim& claim, bool with_standbys) const;
  void on_containers();
  void check_owed();
  void check_offers();
  std::string subvolume_without_holder();
  std::string fault_of_entry(const kubelet::Catalog& catalog, const Subvolume& subvolume);

  Site& site_;
  Report report_;
  std::set<Property> violated_;
  std::set<std::string> containers_;  // that have been checked
  std::set<std::string> deleted_;     // the folders of the snapshots that the person has deleted
};

}  // namespace kubus::sim::pools
