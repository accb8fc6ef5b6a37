// The failures in a snapshot that only a running container shows: crashes, failing probes, images
// that can't be pulled. A new Pod that is like a failing one fails in the same way. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "services/history/diagnosis/pod_state.h"
#include "services/rehearsal/fork/pod_start.h"

namespace kubus::rehearsal {

class Precedents {
 public:
  explicit Precedents(const Present& present);

  // Returns whether a Pod of the snapshot, or one that follow() was called for, has such a failure.
  bool fails(const Object& pod) const { return failing_.contains(pod.uid()); }
  // Adds the images of the Pod that no Pod of its namespace could pull, unless a pull secret has
  // changed.
  void add_image_obstacles(const Object& pod, Obstacles* obstacles) const;
  // Returns the status of a failing Pod of the same workload and containers, if the new Pod fails
  // like it. Where only some of these Pods fail, as many keep failing.
  std::optional<boost::json::object> follow(const Object& pod);
  // Call when a Pod is terminating, is gone or has new containers.
  void drop(const Object& pod);

 private:
  struct Group {
    boost::json::object status;
    bool all_fail = true, of_image = false;
    int vacancies = 0;  // failing Pods that have ended and have no successor yet
  };

  void add_failure(const diagnosis::PodState& state);
  void add_success(const Object& pod);
  Group* group_of(const Object& pod);

  const Present& present_;
  std::map<std::string, Obstacle> images_;  // by what a pull depends on
  // By workload, then by containers.
  std::map<std::string, std::map<std::string, Group>> groups_;
  std::map<std::string, Group*, std::less<>> failing_;  // by uid; null: it has finished
};

// Returns the status of a Pod in a loop of restarts at its next crash, which lasts for good;
// nullopt if the Pod is there already, or in no such loop.
std::optional<boost::json::object> status_at_next_crash(const diagnosis::PodState& state);

}  // namespace kubus::rehearsal
