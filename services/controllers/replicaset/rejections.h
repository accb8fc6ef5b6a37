// Slows down a ReplicaSet whose Pods are rejected by their nodes, and limits how many of them stay.
// It needs no state: the Pods that were created in the same second count as one attempt. Pure;
// times are unix seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::controllers::replicaset {

struct Rejections {
  int64_t waiting = 0;              // rejected Pods that may not be replaced yet
  std::optional<int64_t> retry_in;  // seconds until the first of them may
  std::vector<Object> outdated;     // older than the last ten attempts: to be deleted
};

// A rejected Pod is replaced no earlier than a delay after its creation. The delay doubles with
// each attempt of the last hour, from 1 s to 5 min. `pods`: all that the set owns.
Rejections rejections_among(const std::vector<Object>& pods, int64_t now);

}  // namespace kubus::controllers::replicaset
