// What a kubelet publishes on Subjects::heartbeat("node", NAME). Kubelets of older releases send an
// empty message every ten seconds.
#pragma once

#include <chrono>
#include <string_view>

namespace kubus::bus {

inline constexpr std::chrono::seconds kNodeHeartbeatInterval{1};

// The status of the node's Pods in the store may be from before a reboot.
inline constexpr std::string_view kNodeStarting = "starting";
// The kubelet has checked that status since its start.
inline constexpr std::string_view kNodeRunning = "running";

}  // namespace kubus::bus
