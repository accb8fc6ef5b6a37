// Batches on their way through the journal, and what follows when they are durable: answers, lane
// heads, remembered requests. Loop thread only.
#pragma once

#include <deque>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "services/store/state/applier.h"
#include "services/store/state/batch_builder.h"
#include "services/store/state/context.h"
#include "services/store/state/requests.h"

namespace kubus::store {

class Commits {
 public:
  Commits(StateContext& context, BatchBuilder& builder, Applier& applier);

  // Appends the open batch to the journal; see State::commit().
  void commit(State::Done done, Buffer note);
  // The journal's answers.
  void on_committed(std::span<const Durable> durable);
  void on_lost(const Error& error);
  // Drops the batches that aren't committed, and refuses further ones with that reason.
  void stop(const std::string& reason);
  // Makes another member's batch part of the committed state.
  void add_received(std::shared_ptr<Batch> batch, const Chain& chain, const Following& following);

  RequestMemory& requests() { return requests_; }
  // For a new leader: followers of any lane may have missed the former one's last events.
  void mark_all_lanes_moved();
  // See State::take_moved_lanes().
  std::vector<std::pair<Lane, Revision>> take_moved_lanes();

 private:
  struct Pending {
    std::shared_ptr<Batch> batch;  // nullptr: the transaction held no change
    std::vector<ChangeNote> changes;
    TouchedLanes lanes;
    State::Done done;
    bool journaled = true;  // false: it only waits for those before it
  };
  using Finished = std::vector<std::pair<State::Done, Committed>>;
  void finish_empty(Finished* finished);
  void finish_front(const Durable& durable, Finished* finished);

  StateContext& context_;
  BatchBuilder& builder_;
  Applier& applier_;
  std::deque<Pending> pending_;
  RequestMemory requests_;
  std::map<std::string, std::pair<Lane, Revision>> moved_;
};

}  // namespace kubus::store
