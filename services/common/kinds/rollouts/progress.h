// Reads how far the rollout of a Deployment, StatefulSet or DaemonSet has come. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>

namespace kubus::rollouts {

// What keeps a template from Pods that exist.
enum class Hold : uint8_t { kNone, kPause, kOnDelete, kPartition };

struct Progress {
  bool observed = false;  // the status belongs to the present spec
  int64_t wanted = 0, existing = 0, updated = 0, ready = 0, available = 0;
  int64_t min_available = 0;  // the Pods that the strategy keeps serving
  Hold hold = Hold::kNone;
  int64_t partition = 0;

  int64_t old_pods() const;
  int64_t to_update() const;  // without those behind a partition
  int64_t to_delete() const;  // the same
  // Whether the template reaches all Pods only if somebody ends the pause or deletes the old ones.
  bool waits_for_person() const;
  // Whether the controller has no more Pods to replace.
  bool replaced() const;
  // Whether, in addition, the Pods that it has started are available.
  bool finished() const;
};

// `workload` is the object as the store has it, with its defaults.
Progress progress_of(const boost::json::object& workload);

}  // namespace kubus::rollouts
