// Whether a new Pod fits on a node. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agents/kubelet/pods/model.h"
#include "agents/kubelet/pods/resize.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

// Returns why the Pod's selector or affinity excludes the node. An empty `node` has no labels.
std::optional<Eviction> label_mismatch(const Object& pod, const Object& node,
                                       const std::string& name);
// Returns the port or resource that the Pod lacks beside the node's other Pods. `requested`: the
// sum of their requests, if it is known.
std::optional<Eviction> conflict_with(const Object& pod, const std::vector<const Object*>& others,
                                      const Room& allocatable, int64_t max_pods,
                                      std::optional<Room> requested = {});

}  // namespace kubus::kubelet
