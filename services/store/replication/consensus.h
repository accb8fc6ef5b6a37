// Raft for one member: drives libraft's pure core, keeps its log and vote, and passes on its
// messages. It filters the inputs that libraft 0.22 handles wrongly. Snapshots never reach the
// core: a member that needs one is started again on the copy. One thread.
#pragma once

#include <functional>
#include <memory>
#include <span>

#include "services/store/replication/messages.h"
#include "services/store/replication/raft_log.h"

struct raft;
struct raft_event;
struct raft_message;
struct raft_update;

namespace kubus::store {

struct ConsensusOptions {
  std::string name;
  bus::Duration election_timeout{};  // followers wait between once and twice as long
  unsigned seed = 0;
  // Receives complete messages, except for their stamp.
  std::function<void(const std::string& name, RaftMessage)> send;
  // Members that don't respond get no entries, which would pile up in the bus.
  std::function<bool(uint64_t id)> responds;
};

class Consensus {
 public:
  // The log must have an id.
  Consensus(RaftLog& log, ConsensusOptions options);
  ~Consensus();
  Consensus(const Consensus&) = delete;

  // Call first. Not ok: it has stopped for good, and sends nothing more.
  void start();
  const Status& status() const { return status_; }

  void advance(bus::Duration time);
  // Call when timeout() has passed, and as leader for each round of heartbeats.
  void tick();
  // How long a member that doesn't lead can wait for messages.
  bus::Duration timeout() const;
  // Takes everything but a Snapshot that the log doesn't cover.
  void receive(RaftMessage message);
  // Lets it vote again before its own timeout.
  void forget_leader();
  void on_durable();
  // Call after the log's base has moved.
  void on_trimmed();

  // For the leader. Returns false if it doesn't take entries now. Sets their term.
  bool submit(std::span<LogEntry> entries);
  // That member must have the entire log.
  void transfer(uint64_t id);
  void step_down();
  // The last entry that the member has confirmed.
  uint64_t match(uint64_t id) const;

  bool leads() const;
  bool campaigns() const;
  uint64_t term() const;
  uint64_t commit() const;
  const Members& members() const { return members_; }
  bool members_settled() const;
  uint64_t members_index() const;  // of the last committed change

 private:
  // Returns false if libraft refuses the event. `entries` are those that the event has.
  bool step(raft_event event, std::span<const LogEntry> entries = {});
  void step_message(const RaftMessage& message, std::span<const LogEntry> entries = {});
  void receive_vote(const RaftMessage& message);
  void receive_append(RaftMessage message);
  void store(const raft_update& update, const raft_event& event, std::span<const LogEntry> entries);
  void commit_members();
  void read_members();
  void send(const raft_message& message);
  void send_entries(const std::string& name, RaftMessage message, uint64_t count);
  RaftMessage message_to(uint64_t id, wire::RaftType type) const;

  RaftLog& log_;
  ConsensusOptions options_;
  std::unique_ptr<raft> raft_;
  bus::Duration now_{};
  uint64_t settled_term_ = 0;  // the last in which it wasn't a candidate
  Members members_;
  Status status_;
};

}  // namespace kubus::store
