// Runs purges (purge.h): one at a time, in steps. Loop thread only.
#pragma once

#include <functional>

#include "services/store/state/apply.h"
#include "services/store/state/context.h"

namespace kubus::store {

class Purger {
 public:
  using OnPurged = std::function<void(const PurgeQuery&, const PurgeProgress&)>;

  explicit Purger(StateContext& context) : context_(context) {}

  // kConflict: another purge is running; kNotFound: the object has no history.
  Result<PurgeProgress> start(PurgeQuery query);
  // Ends a running purge halfway; its progress is unknown from then on.
  void cancel();
  PurgeProgress progress() const;
  // There is a step to run, or one whose result is not in the tables yet.
  bool is_active() const { return step_.plan || closing_; }
  void on_purged(OnPurged f) { on_purged_ = std::move(f); }

  // Whether the next job belongs to a purge alone: a version's dependents change with it, so
  // batches wait. After a step they have their turn.
  bool take_turn(bool batches_wait);
  void plan(ApplyJob* job) const;
  void on_done(const PurgeStep& step);

 private:
  Status exclude_present_values();
  void end(const Status& status);

  StateContext& context_;
  PurgeStep step_;  // the next one; without a plan there is none
  PurgeProgress progress_;
  bool closing_ = false;  // done, but the record of it is not in the tables yet
  bool had_turn_ = false;
  OnPurged on_purged_;
};

}  // namespace kubus::store
