// How fast an autoscaler may change the number of Pods: stabilization windows and policies. Pure;
// times are unix seconds.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

namespace kubus::controllers::autoscaler {

// What an autoscaler computed and did in the last hour.
struct History {
  struct Entry {
    int64_t at = 0;
    int64_t replicas = 0;  // of a change: the difference
  };
  std::vector<Entry> proposals, changes;

  // Drops older entries. Those from a clock that was ahead count from now.
  void keep_between(int64_t from, int64_t now);
};

struct Bounds {
  int64_t min = 1, max = 1;
};

struct Limited {
  int64_t replicas = 0;
  bool stabilized = false, limited = false;
  std::string reason, message;  // of the condition ScalingLimited
};

// HPAScalingRules for both directions.
struct Behavior {
  boost::json::object up, down;
};
// Returns spec.behavior, with Kubernetes' defaults for what it doesn't say.
Behavior behavior_of(const boost::json::object& spec);

// Returns the allowed number nearest to `proposed`, which isn't part of the history yet.
Limited limit(const Behavior& behavior, const Bounds& bounds, const History& history,
              int64_t current, int64_t proposed, int64_t now);

}  // namespace kubus::controllers::autoscaler
