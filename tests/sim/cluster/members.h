// The members of a replicated store: the processes "store-0", "store-1", … and their disks. Each
// has a second host for its Replica, as the real one has a second thread and connection.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "services/store/engine/memory.h"
#include "services/store/member/member.h"
#include "services/store/replication/testing/memory_disk.h"
#include "tests/sim/cluster/process.h"

namespace kubus::sim {

class Cluster;

struct MemberMachine {
  std::string name;
  std::shared_ptr<store::MemoryTables> tables = std::make_shared<store::MemoryTables>(), copy;
  std::shared_ptr<store::testing::MemoryDisk> log = std::make_shared<store::testing::MemoryDisk>();
  // Both are null while it doesn't run.
  store::Member* member = nullptr;
  bus::sim::Host* replica_host = nullptr;
  size_t copies = 0;    // of a leader's tables
  std::string failure;  // why it ended last; "": it was killed
  bool to_be_removed = false;
  std::function<void()> on_wiped;  // can be empty
  std::unique_ptr<bus::Timer> ending;
};

class Members {
 public:
  // The first founds the store, and the others join it.
  Members(Cluster& cluster, int count);

  // What a Process runs. A member that fails starts again after a second.
  std::shared_ptr<void> run(MemberMachine& machine, bus::Ports ports);
  std::deque<MemberMachine>& machines() { return machines_; }
  MemberMachine* find(const std::string& name);  // nullptr: no member has that name
  MemberMachine* leader();                       // of several, the last one

  // Ends it as SIGTERM does, and starts it again after a second.
  void close(MemberMachine& machine);
  // Kills it and empties its disks.
  void wipe(MemberMachine& machine);
  // The member must not run.
  Status found(MemberMachine& machine);
  // Asks the leader once to remove it.
  void remove(MemberMachine& machine);

  // Whether all run, vote and follow one leader.
  bool complete() const;
  // Returns how two members differ that have made the same number of writes; "": none do.
  std::string divergence() const;

 private:
  struct Running;
  void restart_later(MemberMachine& machine);
  void on_ended(MemberMachine& machine, const Result<store::LogBase>& why);
  std::unique_ptr<store::RaftLog> open_log(MemberMachine& machine);
  bus::Ports ports();

  Cluster& cluster_;
  std::deque<MemberMachine> machines_;
  store::LogLimits limits_;
  store::Statuses statuses_;
  std::set<uint64_t> wiped_;  // ids of members
  std::unique_ptr<bus::Subscription> subscription_;
};

}  // namespace kubus::sim
