// Lets a follower answer reads of the history, so exports and backups don't take the leader's time.
// The follower first catches up with what the leader had. On the store's loop.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "services/store/replication/peers.h"
#include "services/store/store.h"

namespace kubus::store {

class PassedReads {
 public:
  PassedReads(bus::Ports ports, const bus::Subjects& subjects, const std::string& name,
              Store& store, const Statuses& statuses);
  PassedReads(const PassedReads&) = delete;

  // Runs the reads that the state has caught up with.
  void run_due();
  uint64_t answered() const { return answered_; }

 private:
  struct Waiting {
    bus::Message request;
    uint64_t revision = 0, table_write = 0;
    bus::Instant until;
  };
  bool pass_on(const Incoming& incoming);
  void on_passed(Payload payload);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  std::string name_;
  Store& store_;
  const Statuses& statuses_;
  std::deque<std::string> passed_;  // ids of the last requests
  bus::Instant paused_until_;
  std::deque<Waiting> waiting_;
  uint64_t answered_ = 0;
  std::unique_ptr<bus::Subscription> subscription_;
};

}  // namespace kubus::store
