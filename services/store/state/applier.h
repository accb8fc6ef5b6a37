// Moves committed batches into the tables, beside steps of compaction, purging, pruning and
// re-encryption, and knows how much room is left. Loop thread only; the work runs on workers
// (apply.h).
//
// With a shared journal the leader plans one write at a time and appends it, and each member makes
// the writes that are committed.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "schemas/lib/base/lifetime.h"
#include "services/store/state/apply.h"
#include "services/store/state/compactor.h"
#include "services/store/state/context.h"
#include "services/store/state/pruner.h"
#include "services/store/state/purger.h"
#include "services/store/state/re_encrypter.h"

namespace kubus::store {

class Applier {
 public:
  Applier(StateContext& context, Compactor& compactor, Pruner& pruner, Purger& purger,
          ReEncrypter& re_encrypter);
  ~Applier();
  Applier(const Applier&) = delete;

  // Takes a committed batch; schedule() follows.
  void add(std::shared_ptr<Batch> batch);
  // Writes the tables now or soon if there is something to write. Call after anything has changed.
  void schedule();
  // Calls `done` once everything that is committed now is in the tables.
  void flush(std::function<void(Status)> done);
  void set_audit_source(AuditSource source) { audit_ = std::move(source); }

  // Call first if the journal is shared.
  void begin_shared();
  // Takes a committed write from a shared journal. kInvalid: malformed, or out of order.
  Status receive(ByteView bytes);
  // Drops the write that is planned and not committed.
  void stop_leading();
  // Committed writes that the tables don't have yet.
  const std::deque<std::shared_ptr<ApplyJob>>& committed_writes() const { return committed_; }
  uint64_t last_write() const;
  // The number of the last write that replaced values of the history, or a later one.
  uint64_t last_rewrite() const { return last_rewrite_; }

  // Memory of batches that are in the journal or on their way there.
  void count_bytes(int64_t change) { overlay_bytes_ += static_cast<size_t>(change); }
  size_t overlay_bytes() const { return overlay_bytes_; }
  // More than StateOptions::overlay_bytes wait. Calls `on_relief` once that is over.
  bool is_saturated(size_t percent);
  void on_relief(std::function<void()> f) { on_relief_ = std::move(f); }

  // Whether there is room for deletes only.
  bool is_tight() const;
  Room room() const;
  std::string room_reason() const;
  bool can_write() const;
  // While room is short, checks for it once a second, since there may be no write to show it, and
  // returns the space that compaction has freed to the file system.
  void watch_room();

 private:
  bool can_rest() const;
  void check_room();
  void on_timeout();
  void recheck_in(bus::Duration delay);
  void start();
  std::shared_ptr<ApplyJob> next_job();
  void run(std::shared_ptr<ApplyJob> job, void (*work)(ApplyJob&, Engine&),
           void (Applier::*then)(ApplyJob&));
  void on_planned(ApplyJob& job);
  void write_committed();
  void on_done(ApplyJob& job);
  void on_failure(ApplyJob& job);
  void on_trimmed(ApplyJob& job);
  void drop_batches(const ApplyJob& job);
  void on_drop_timeout();
  void finish_flushes();
  bool audit_waits() const { return audit_.has_puts && audit_.has_puts(); }

  StateContext& context_;
  Compactor& compactor_;
  Pruner& pruner_;
  Purger& purger_;
  ReEncrypter& re_encrypter_;

  std::deque<std::shared_ptr<Batch>> waiting_;   // committed, not in the tables
  std::deque<std::shared_ptr<Batch>> dropping_;  // in the tables, and still in the overlay
  size_t overlay_bytes_ = 0, waiting_bytes_ = 0;
  uint64_t last_beside_leases_ = 0;  // the end of the last batch that changed another kind
  bool compaction_behind_ = false;   // the last write compacted, and left more to do

  std::shared_ptr<ApplyJob> job_;       // running
  std::shared_ptr<ApplyJob> proposed_;  // being planned, or on its way through a shared journal
  std::shared_ptr<ApplyJob> trimming_;  // running
  std::deque<std::shared_ptr<ApplyJob>> committed_;
  uint64_t last_rewrite_ = 0;
  std::unique_ptr<bus::Timer> timer_, drop_timer_, room_timer_;
  bool rechecking_ = false;      // the timer only checks whether something has become old enough
  bool compacts_first_ = false;  // the waiting batches didn't fit on the disk
  std::string failure_;          // of the last write; "": none
  std::vector<std::pair<Revision, std::function<void(Status)>>> flushes_;
  AuditSource audit_;
  std::vector<AuditPut> audit_undone_;  // of a job that failed
  std::function<void()> on_relief_;
  bool wants_relief_ = false;
  Lifetime lifetime_;
};

}  // namespace kubus::store
