// Decides when old values of a kind are pruned (pruning.h). Loop thread only.
#pragma once

#include <map>

#include "services/store/state/apply.h"
#include "services/store/state/compactor.h"
#include "services/store/state/context.h"

namespace kubus::store {

// The revision up to which a kind's history is pruned; 0: not at all.
uint64_t pruned_to(const StateContext& context, uint16_t kind);
// Returns kExpired for a value that the kind had at that revision.
Error value_pruned(const StateContext& context, const schema::KindInfo& kind, Revision at);

class Pruner {
 public:
  Pruner(StateContext& context, const Compactor& compactor)
      : context_(context), compactor_(compactor) {}

  // The number of the kind whose turn it is; 0: none.
  uint16_t due();
  // Plans the job's step; `job.applied` must be set.
  void plan(ApplyJob* job);
  void on_done(const PruningStep& step);

 private:
  void add_custom_kinds();

  StateContext& context_;
  const Compactor& compactor_;
  std::map<uint16_t, bus::Instant> next_at_;  // by kind
  uint64_t kind_changes_ = UINT64_MAX;        // of the registry, at the last add_custom_kinds()
};

}  // namespace kubus::store
