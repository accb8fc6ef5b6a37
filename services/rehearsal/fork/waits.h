// Until when a cluster without events may still change, because a component waits for a time.
#pragma once

#include <map>
#include <string>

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
  // Returns whether the cluster is at rest.
  bool are_over(int64_t now);

 private:
  bool is_part_of_loop(const Object& before, const Object& object);
  int64_t end_of_wait(const Object& object, int64_t now);
  int64_t end_of_pod_wait(const Object& pod, int64_t now);

  int64_t active_;
  int64_t max_toleration_ = 0;                           // of all Pods, in seconds
  std::map<ObjectKey, int64_t> ends_;                    // of the objects with a long wait
  std::map<std::string, int, std::less<>> failed_pods_;  // by the uid of their workload
};

}  // namespace kubus::rehearsal
