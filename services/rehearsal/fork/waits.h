// Until when a cluster without events may still change, because a component waits for a time.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "services/rehearsal/fork/snapshot.h"

namespace kubus::rehearsal {

// Times are Unix seconds.
class Waits {
 public:
  explicit Waits(const Snapshot& snapshot);

  // Call with each change. `before` or `object` may be empty.
  void on_change(const Object& before, const Object& object, int64_t now);
  // Something has happened that is no change of an object.
  void on_activity(int64_t now) { active_ = now; }
  // While this is on, all workloads that wait or change count as at rest from then on.
  void leave_ongoing(bool on);
  // Returns whether the cluster is at rest.
  bool are_over(int64_t now);
  // Returns the object of the last change, unless that is long ago; else one with a long wait.
  std::optional<ObjectKey> restless(int64_t now) const;

 private:
  struct Wait {
    int64_t end = 0;
    ObjectKey workload;
  };

  ObjectKey workload_of(const Object& object);
  bool is_background(const Object& before, const Object& object);
  int64_t end_of_wait(const Object& object, int64_t now);
  int64_t end_of_pod_wait(const Object& pod, int64_t now);

  int64_t active_;
  std::optional<ObjectKey> last_written_;
  int64_t max_toleration_ = 0;      // of all Pods, in seconds
  std::map<ObjectKey, Wait> ends_;  // of the objects with a long wait
  std::map<ObjectKey, Object> replica_sets_;
  std::map<ObjectKey, int> failed_pods_;  // by workload
  std::set<ObjectKey> background_;        // workloads whose changes count as rest
  bool leaves_ongoing_ = false;
};

}  // namespace kubus::rehearsal
