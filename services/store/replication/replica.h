// One member's part in the replicated log: Raft over the bus, the leader's lease, changes of
// members, and delivery of committed records. It runs on a loop and a bus connection of its own, so
// the store's long turns and bursts of events delay no heartbeat. All calls and callbacks are on
// that loop.
#pragma once

#include <functional>
#include <memory>

#include "bus/ports/ports.h"
#include "services/store/replication/consensus.h"
#include "services/store/replication/peers.h"
#include "services/store/replication/records.h"
#include "services/store/replication/roster.h"

namespace kubus::store {

inline constexpr bus::Duration kNoMajorityAfter = std::chrono::seconds(2);

struct ReplicaOptions {
  std::string name;
  // Must be the same on all members: the leader's lease relies on it.
  bus::Duration election_timeout = std::chrono::milliseconds(300);
  size_t entry_bytes = 128 << 10;   // a multiple of 8
  size_t delivery_bytes = 8 << 20;  // delivered and not confirmed
};

// What the store may do now.
struct Standing {
  // The term in which it leads, once all that earlier leaders committed is delivered; else 0.
  uint64_t leads = 0;
  bus::Instant lease;        // no other member leads before this time
  bool no_majority = false;  // no member that it hears has known a leader for a while
  bool must_resign = false;  // it is to be removed
  friend bool operator==(const Standing&, const Standing&) = default;
};

struct Delivery {
  std::vector<LogRecord> records;
  uint64_t through = 0;  // no later record begins at this index or before
  size_t bytes = 0;      // to be confirmed
};

// What the store has done with deliveries.
struct Progress {
  size_t bytes = 0;       // confirmed with this call
  uint64_t released = 0;  // the tables have all records that begin up to this index
  uint64_t scrub = 0;     // entries up to this index must leave the disk
  uint64_t revision = 0, table_writes = 0, history_room = 0;
  bool impaired = false;  // it couldn't serve as leader
};

// The leader's log begins too late for this member.
struct CopySource {
  std::string name;
  uint64_t id = 0;
  LogBase base;  // any copy of its tables from now on has everything up to here
};

struct ReplicaHandler {
  // Records of other leaders follow the Standing that ends this member's leadership.
  std::function<void(Standing)> standing;
  std::function<void(Delivery)> committed;
  // Repeated as long as it is so.
  std::function<void(CopySource)> needs_copy;
  std::function<void(Error)> stopped;  // for good
};

class Replica {
 public:
  // Gives a new log its id. kConflict: this member was removed, or its store was founded again.
  static Result<std::unique_ptr<Replica>> open(bus::Ports ports, const ClusterName& cluster,
                                               ReplicaOptions options,
                                               std::unique_ptr<RaftLog> log);
  Replica(const Replica&) = delete;
  uint64_t id() const { return id_; }  // any thread

  void start(ReplicaHandler handler);
  // Does nothing unless this member still leads in that term. While earlier entries are
  // uncommitted, the record waits for up to a few milliseconds.
  void append(uint64_t term, const Payload& record);
  // Call several times a second: a member whose store is silent gives way to the others.
  void confirm(const Progress& progress);
  // Another member is copying the tables: keeps the log until all have caught up, for some minutes
  // at most.
  void hold_log();
  // Passes the leadership of that term on. The store must have stopped to serve.
  void resign(uint64_t term);

 private:
  Replica(bus::Ports ports, const ClusterName& cluster, ReplicaOptions options,
          std::unique_ptr<RaftLog> log);

  static constexpr int kTicksInTimeout = 6;

  // Wraps each event: moves Raft's clock before it, and reports what it changed.
  template <class F>
  void handle(F&& event) {
    if (stopped_) return;
    advance_clock();
    event();
    report();
  }
  void advance_clock();
  void report();
  void stop(Error error);
  void on_tick();
  void on_message(RaftMessage message);
  void on_leader_message(RaftMessage message);
  void on_status(MemberStatus status);
  void on_command(Payload payload);
  void send(const std::string& name, RaftMessage message);
  bool responds(uint64_t id) const;
  void set_membership(Membership membership);

  void begin_term();
  void submit_waiting();
  void hand_over();
  bool is_impaired() const;
  bool can_take_over(const ListedMember& member) const;
  void give_way_if_impaired();
  bool has_caught_up(uint64_t id) const;
  RosterFacts roster_facts() const;
  bool may_change_members() const;
  void change_members(const Members& members);

  Standing standing() const;
  bool knows_leader() const;
  void publish_status();
  void deliver();
  void trim();

  bus::Ports ports_;
  bus::Subjects subjects_;
  ReplicaOptions options_;
  std::unique_ptr<RaftLog> log_;
  const uint64_t id_;
  Consensus consensus_;
  ReplicaHandler handler_;
  bool stopped_ = false;
  bus::Instant now_;

  Contacts contacts_;
  Statuses statuses_;
  // As follower.
  std::string leader_;
  bus::Instant leader_heard_, confirmed_at_, copying_until_;
  bus::Instant leader_known_;   // to any member, last
  bus::Instant abstain_until_;  // a lease may rely on this member until then

  // As leader.
  struct Leadership {
    uint64_t term = 0, barrier = 0;  // its first entry
    bus::Instant able_at;            // when it was elected, or last wasn't impaired
    Roster roster;
    bool must_resign = false;
    std::optional<bus::Instant> resigned;
    bool transferred = false;
    std::vector<LogEntry> waiting = {};             // appended, and not yet in the log
    std::unique_ptr<bus::Timer> submit_timer = {};  // set while entries wait
  };
  std::optional<Leadership> leadership_;

  Standing reported_;
  RecordJoiner joiner_;
  uint64_t delivered_ = 0;
  size_t unconfirmed_ = 0;
  Progress progress_;
  bus::Instant progress_at_, held_until_, scrub_at_, next_status_;

  std::unique_ptr<bus::Timer> timer_;
  std::vector<std::unique_ptr<bus::Subscription>> subscriptions_;
};

}  // namespace kubus::store
