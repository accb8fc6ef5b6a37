// Lists that workers read while the loop executes writes. The loop authorizes a request and
// provides a snapshot of the kind; a worker selects the objects of the page and writes them in the
// form that the client wants. Loop thread only.
//
// The snapshot of a list with further pages is kept for a while, so they are read at its revision
// without the history. Lists of the same objects at the same revision share one.
//
// A list by label needs no snapshot if an index finds its objects (state/labels).
//
// Not taken, and so run by the executor: lists of one object or of a node's Pods, and all lists
// while readers are pinned. Unless an index has them, also lists at an exact revision, and pages
// whose snapshot has gone.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <vector>

#include "schemas/lib/base/lifetime.h"
#include "services/store/intake/queues.h"
#include "services/store/operation/scope.h"

namespace kubus::store {

class LabelIndex;

class ListReads {
 public:
  // `run_here` executes a request on the loop thread and adds its answer to the replier.
  ListReads(Environment& env, Replier& replier, std::function<void(const Incoming&)> run_here);
  ~ListReads();
  ListReads(const ListReads&) = delete;

  // Takes over a list for a worker, and answers it later. Returns false if the caller must run the
  // request.
  bool take(Incoming* incoming);
  // Call with each batch, in order.
  void on_committed(const Committed& committed);

 private:
  static constexpr size_t kLanes = 2;  // jobs at once
  struct Source;
  struct Job;

  // Returns the job of a list; nullptr if it isn't one for workers.
  std::shared_ptr<Job> plan(const Incoming& incoming) const;
  bool is_allowed(const Incoming& incoming, const schema::KindInfo& kind) const;
  bool reads_present(const Job& job) const;
  // Returns a snapshot that has the job's page, on an idle lane if possible; nullptr: none.
  std::shared_ptr<Source> find_source(const Job& job) const;
  // The same, but creates one if the page is of the present state.
  std::shared_ptr<Source> source_for(const Job& job);
  // Gives the job its candidates or its snapshot. Returns false if there are none.
  bool provide(Job* job);
  size_t idlest_lane() const { return jobs_[0] <= jobs_[1] ? 0 : 1; }
  void start_next();
  void start(std::shared_ptr<Job> job);
  void on_done(Job& job);
  void make_room(size_t bytes);
  void drop_unused();

  Environment& env_;
  Replier& replier_;
  std::function<void(const Incoming&)> run_here_;
  FairQueues waiting_;
  std::array<size_t, kLanes> jobs_{};  // of each lane
  std::vector<std::shared_ptr<Source>> sources_;
  std::unique_ptr<LabelIndex> labels_;
  uint64_t purge_ = 0;  // the last one
  std::unique_ptr<bus::Timer> timer_, next_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::store
