// What a kubelet would report about a Pod, as far as objects determine it. The decisions and the
// status come from the kubelet's own functions. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "agents/kubelet/pods/model.h"
#include "services/rehearsal/fork/present.h"

namespace kubus::rehearsal {

// Why a container can't start.
struct Obstacle {
  std::string container;  // "": the sandbox can't start
  std::string reason, message;
  friend bool operator==(const Obstacle&, const Obstacle&) = default;
};
using Obstacles = std::vector<Obstacle>;

// Returns why the node's kubelet would reject the Pod. `others` are the Pods that run there.
std::optional<kubelet::Eviction> rejection_of(const Object& pod, const Object& node,
                                              const std::vector<const Object*>& others);
// Assumes that registries have every image, and that each has a user other than root.
Obstacles obstacles_of(const Object& pod, const Present& present);

// The state of a Pod on its node.
struct PodRun {
  std::vector<std::string> addresses = {};
  Obstacles obstacles = {};
  std::optional<kubelet::Eviction> rejection = {};
  std::optional<int> exit_code = {};  // of all containers; not set: they run and are ready
};
boost::json::object status_of(const Object& pod, const Object& node, const PodRun& run,
                              int64_t now_ns);

// Whether a PushedImage has this name.
bool is_pushed(std::string_view image, const Present& present);

}  // namespace kubus::rehearsal
