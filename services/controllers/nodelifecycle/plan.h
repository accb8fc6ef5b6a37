// The conditions and taints that a Node should have. Pure; times are unix seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/object.h"
#include "services/controllers/nodelifecycle/heartbeats.h"
#include "services/controllers/nodelifecycle/reachability.h"

namespace kubus::controllers::nodelifecycle {

inline constexpr std::string_view kNotReady = "node.kubernetes.io/not-ready";
inline constexpr std::string_view kUnreachable = "node.kubernetes.io/unreachable";
inline constexpr std::string_view kUnschedulable = "node.kubernetes.io/unschedulable";

// Whether the node may get taints that evict its Pods.
enum class EvictionState : uint8_t {
  kHold,    // no new ones; existing ones stay
  kPermit,  // yes
  kCancel,  // no, and existing ones are removed
};

// At most one patch is set, to be sent with the node's revision as precondition.
struct Plan {
  std::string status_patch;  // sets outdated conditions to Unknown
  std::string taints_patch;
  bool needs_permit = false;  // to evict its Pods
};

Plan plan(const Object& node, Presence presence, EvictionState eviction_state, int64_t now);

// Whether the condition MachineUnreachable is True: Services avoid the node's Pods.
bool is_unreachable(const Object& node);
// Whether it is unreachable since its kubelet has ended, as at a shutdown.
bool has_stopped(const Object& node);
Reachability::Facts facts_of(const Object& node);
// A change of MachineUnreachable, MachineDead or MachineShuttingDown.
struct ReachChange {
  bool is_true = false;
  std::string reason, message, status_patch;
};
// Adds the patch that sets the condition of that type.
ReachChange with_patch(ReachChange out, const Object& node, std::string_view type, int64_t now);
// A machine behind NAT whose tunnel is blocked is unreachable too. nullopt: the condition stays.
// `stopped`: see Reachability::has_stopped().
std::optional<ReachChange> reach_change(const Object& node, Reach verdict, bool stopped,
                                        int64_t now);

// Whether the ClusterSettings, which may be empty, have replacePodsEarly.
bool replaces_pods_early(const Object& cluster_settings);
// The same for unreadyPodsEarly.
bool makes_pods_unready_early(const Object& cluster_settings);
// MachineDead begins if the machine `stays_away`, unless it was shut down or has only just returned
// from the same state. It ends with MachineUnreachable, or when it is no longer `enabled`.
std::optional<ReachChange> death_change(const Object& node, bool enabled, bool stays_away,
                                        int64_t now);
// Whether the node has MachineDead, and already the taint that keeps replacements away from it.
bool is_dead(const Object& node);
// The same for MachineShuttingDown.
bool is_leaving(const Object& node);

// The status of a condition; "" : the node lacks it.
std::string_view condition_of(const Object& node, std::string_view type);
// "region/zone" from its labels. Nodes of one zone tend to fail together.
std::string zone_of(const Object& node);

}  // namespace kubus::controllers::nodelifecycle
