// The records and rounds of standbys on a node's disk. A round stays while a record names it or
// somebody pins it. Callbacks come after the call has returned. Loop thread only.
#pragma once

#include <map>

#include "agents/kubelet/storage/pool/catalog.h"
#include "agents/kubelet/storage/snapshots/subvolumes.h"
#include "agents/kubelet/storage/standbys/round_history.h"
#include "agents/kubelet/storage/standbys/standby_record.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class StandbyDisk {
 public:
  using Done = std::function<void(const Status&)>;
  using Pin = std::shared_ptr<const std::string>;  // the name of a round

  // Reads the records.
  StandbyDisk(bus::Ports ports, std::shared_ptr<Subvolumes> subvolumes, std::string state_dir);

  // ---- records ----
  // As they are on the disk, by uid.
  const std::map<std::string, StandbyRecord>& records() const { return records_; }
  // Saves are durable, and end in their order.
  void save(const StandbyRecord& record, Done done);
  // Gives a new record the rounds of the ended ones with its volumes.
  void inherit(StandbyRecord* record) const;
  // Returns the ended records that still have rounds.
  std::vector<StandbyRecord> ended_with_rounds() const;
  void drop_rounds(StandbyRecord ended);
  // Forgets the ended records that nothing needs, and deletes the rounds without a holder.
  void tidy(bool is_pool_tight);

  // Fails if a record that can't be read may be the volume's.
  Status check_readable(const std::string& volume) const;
  // The file by which root declares a source's files valid.
  std::string overrule_file(const StandbyRecord& record) const;

  // ---- the pool ----
  bool has_pool() const;
  int64_t used_percent() const;
  std::vector<Holder> holders_of(const Subvolume& round) const;
  Pin pin(std::string round);
  bool has_round(const std::string& volume, const std::string& round) const;
  bool has_whole_round(const StandbyRecord& record, const std::string& round) const;
  Result<RoundHistory> history() const;
  // Returns whether the pool's files have gone through the round. Of the rounds without a number,
  // it knows only those that it still has.
  Result<bool> has_seen(const std::string& round) const;
  // Takes all volumes at one instant. Calls back with that round, or with the record's newest one
  // if nothing has changed since. Either is then durably in the history.
  void take(const StandbyRecord& record, const Pin& round, std::set<std::string> writers,
            std::function<void(const Result<std::string>&)> done);
  // Puts the volumes of the LocalSnapshot with that id beside their rounds, to be sent like one.
  void copy_snapshot(const std::vector<std::string>& volumes, const Pin& id, Done done);
  // Replaces the volumes' directories by writable clones of the round, durably.
  void clone(const std::vector<moves::Volume>& volumes, const Pin& round, Done done);
  // Reads all files of the round.
  void digest(const StandbyRecord& record, const Pin& round,
              std::function<void(const Result<std::string>&)> done);

 private:
  void run(std::string_view lane, std::function<Status()> job, Done done);
  void sweep(bool is_pool_tight);
  std::string record_file(const std::string& uid) const;

  bus::Ports ports_;
  std::shared_ptr<Subvolumes> subvolumes_;
  std::string state_dir_;
  pool::PoolLayout pool_{state_dir_};
  std::map<std::string, StandbyRecord> records_;
  std::vector<std::weak_ptr<const std::string>> pins_;
  std::multiset<std::string> saving_;    // uids
  std::vector<std::string> unreadable_;  // uids
  std::set<std::string> rounds_at_start_;
  bool sweeps_ = false;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
