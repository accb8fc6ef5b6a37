// How a kubelet and the controllers agree on a machine's shutdown, in the conditions of its Node.
//
// The kubelet announces its step as the reason of Ready. A kubelet of any release overwrites that
// reason when it starts, so no announcement outlasts a boot. The controllers answer with the
// condition MachineShuttingDown. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::nodes {

enum class Shutdown : uint8_t {
  kNone,
  kDeclined,      // only as an answer: the cluster doesn't move Pods
  kSwitching,     // only as an answer: it doesn't, but claims switch to their standbys first
  kMovingPods,    // the node takes no Pods, and those that may run twice get a replacement
  kStoppingPods,  // Services also avoid its Pods; this lasts until the machine returns
};

inline constexpr std::string_view kMachineShuttingDown = "MachineShuttingDown";
// Of a VolumeMove that the controllers have created for a shutdown: the node.
inline constexpr std::string_view kShutdownOf = "kubus.io/shutdown-of";

// Returns the reason that stands for the step in either condition.
std::string_view reason_of(Shutdown step);
Shutdown announced_shutdown(const Object& node);
// Returns the answer as it is stored, which may be about an earlier shutdown.
Shutdown recorded_shutdown(const Object& node);
// Returns the answer that is in force; kNone for an empty object. An answer ends as soon as the
// machine works again, also under controllers of 0.3.0, which leave the condition as it is.
Shutdown shutdown_of(const Object& node);
// Whether that is kMovingPods or kStoppingPods.
bool is_shutting_down(const Object& node);

}  // namespace kubus::nodes
