// Decides how much of the history is compacted, and when. Loop thread only.
#pragma once

#include "services/store/state/apply.h"
#include "services/store/state/context.h"

namespace kubus::store {

class Compactor {
 public:
  explicit Compactor(StateContext& context) : context_(context) {}

  // Compacts up to `horizon`, whatever the options say.
  void request(Revision horizon) { requested_ = std::max(requested_, horizon); }
  bool has_request() const;
  // Somebody reads the whole history: nothing is compacted for some seconds, unless the history is
  // far beyond its bounds.
  void defer();
  bool is_deferred() const;

  // How far compaction may go now, apart from the age of changes. Never beyond what is applied.
  uint64_t target() const;
  // The history is a quarter beyond its bounds, or space is short.
  bool is_pressing() const;
  // What StateOptions::keep_bytes bounds.
  uint64_t history_bytes() const;

  // Plans the job's step of compaction; `job.applied` must be set.
  void plan(ApplyJob* job) const;

  static constexpr bus::Duration kDeferral = std::chrono::seconds(5);

 private:
  // These two count records: they return positions (jumps.h).
  uint64_t target_position() const;
  uint64_t target_at_any_age() const;
  uint64_t position_of(uint64_t revision) const { return context_.jumps.position_of(revision); }

  StateContext& context_;
  Revision requested_;
  bus::Instant deferred_until_;
};

}  // namespace kubus::store
