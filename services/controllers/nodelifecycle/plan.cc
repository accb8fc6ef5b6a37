#include "services/controllers/nodelifecycle/plan.h"

#include <algorithm>
#include <array>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cstdlib>
#include <vector>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/kubelet_address.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/kinds/nodes/shutdown.h"
#include "services/common/net/bytestream/keys.h"
#include "services/controllers/values.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::controllers::nodelifecycle {
namespace {

namespace json = boost::json;

constexpr std::string_view kNoSchedule = "NoSchedule", kNoExecute = "NoExecute";
constexpr std::string_view kMachineUnreachable = "MachineUnreachable",
                           kBlockedReason = "TunnelBlocked", kStoppedReason = "MachineStopped";
constexpr std::string_view kMachineDead = "MachineDead";
// A machine that fails again so soon after its return comes and goes.
constexpr int64_t kUnsteadySeconds = 600;
// The conditions that a kubelet reports.
constexpr std::array<std::string_view, 4> kKubeletConditions = {"Ready", "MemoryPressure",
                                                                "DiskPressure", "PIDPressure"};
struct Pressure {
  std::string_view condition, taint;
};
constexpr std::array<Pressure, 4> kPressures = {
    {{"MemoryPressure", "node.kubernetes.io/memory-pressure"},
     {"DiskPressure", "node.kubernetes.io/disk-pressure"},
     {"PIDPressure", "node.kubernetes.io/pid-pressure"},
     {"NetworkUnavailable", "node.kubernetes.io/network-unavailable"}}};

struct TaintKey {
  std::string_view key, effect;
  friend bool operator==(const TaintKey&, const TaintKey&) = default;
};

TaintKey taint_key(const json::value& taint) {
  const json::object* o = taint.if_object();
  return o ? TaintKey{text_in(*o, "key"), text_in(*o, "effect")} : TaintKey{};
}

bool has(const json::array& taints, const TaintKey& key) {
  return std::any_of(taints.begin(), taints.end(),
                     [&](const json::value& t) { return taint_key(t) == key; });
}

bool evicts(const json::array& taints) {
  return has(taints, {kNotReady, kNoExecute}) || has(taints, {kUnreachable, kNoExecute});
}

bool ours(const TaintKey& key) {
  if (key.key == kNotReady || key.key == kUnreachable) {
    return key.effect == kNoSchedule || key.effect == kNoExecute;
  }
  bool pressure = std::any_of(kPressures.begin(), kPressures.end(),
                              [&](const Pressure& p) { return p.taint == key.key; });
  return (pressure || key.key == kUnschedulable) && key.effect == kNoSchedule;
}

json::object* find_condition(json::array& list, std::string_view type) {
  for (json::value& v : list) {
    if (v.is_object() && text_in(v.get_object(), "type") == type) return &v.get_object();
  }
  return nullptr;
}

// Returns the reason of MachineUnreachable; "": that isn't True.
std::string_view why_unreachable(const Object& node) {
  const auto* found =
      diagnosis::condition_in(node.as<core::v1::Node>()->status(), kMachineUnreachable, "True");
  return found ? text_of(found->reason()) : "";
}

// "" : they are Unknown already.
std::string unknown_conditions(const json::object& status, int64_t now) {
  json::array list = array_in(status, "conditions");
  bool changed = false;
  for (std::string_view type : kKubeletConditions) {
    json::object* known = find_condition(list, type);
    if (known && text_in(*known, "status") == "Unknown") continue;
    json::object c = known ? *known : json::object{{"type", type}};
    c["status"] = "Unknown";
    c["reason"] = known ? "NodeStatusUnknown" : "NodeStatusNeverUpdated";
    c["message"] =
        known ? "Kubelet stopped posting node status." : "Kubelet never posted node status.";
    c["lastTransitionTime"] = time_text(now);
    changed = true;
    if (known) {
      *known = std::move(c);
    } else {
      list.push_back(std::move(c));
    }
  }
  if (!changed) return "";
  json::object patch{{"status", json::object{{"conditions", std::move(list)}}}};
  return json::serialize(patch);
}

std::vector<TaintKey> wanted_taints(const Object& node, bool unschedulable, bool evict) {
  std::vector<TaintKey> out;
  std::string_view ready = condition_of(node, "Ready");
  if (ready != "True") {
    std::string_view key = ready == "Unknown" ? kUnreachable : kNotReady;
    out.push_back({key, kNoSchedule});
    if (evict && !ready.empty()) out.push_back({key, kNoExecute});
  }
  if (ready != "Unknown" && condition_of(node, kMachineDead) == "True")
    out.push_back({kUnreachable, kNoSchedule});
  for (const Pressure& p : kPressures) {
    bool blocked = p.condition == "NetworkUnavailable" && pod_network::is_tunnel_blocked(node);
    if (blocked || condition_of(node, p.condition) == "True") out.push_back({p.taint, kNoSchedule});
  }
  // Controllers of 0.3.0 remove this taint too, and spec.unschedulable stays the administrator's.
  if (unschedulable || nodes::is_shutting_down(node)) out.push_back({kUnschedulable, kNoSchedule});
  return out;
}

// "" : no change.
std::string taints_patch(const json::array& taints, const std::vector<TaintKey>& wanted,
                         int64_t now) {
  json::array out;
  for (const json::value& t : taints) {
    TaintKey key = taint_key(t);
    bool stays = !ours(key) || std::find(wanted.begin(), wanted.end(), key) != wanted.end();
    if (stays) out.push_back(t);
  }
  bool changed = out.size() != taints.size();
  for (const TaintKey& key : wanted) {
    if (has(taints, key)) continue;
    out.push_back(
        json::object{{"key", key.key}, {"effect", key.effect}, {"timeAdded", time_text(now)}});
    changed = true;
  }
  if (!changed) return "";
  return json::serialize(json::object{{"spec", json::object{{"taints", std::move(out)}}}});
}

}  // namespace

Plan plan(const Object& node, Presence presence, EvictionState eviction_state, int64_t now) {
  Plan out;
  if (presence == Presence::kSilent) {
    out.status_patch = unknown_conditions(part_of(node, "status"), now);
    if (!out.status_patch.empty()) return out;
  }
  json::object spec = part_of(node, "spec");
  json::array taints = array_in(spec, "taints");
  bool evicting = evicts(taints);
  bool evict = eviction_state == EvictionState::kPermit ||
               (eviction_state == EvictionState::kHold && evicting);
  out.taints_patch =
      taints_patch(taints, wanted_taints(node, flag_in(spec, "unschedulable"), evict), now);
  std::string_view ready = condition_of(node, "Ready");
  bool should_evict = (ready == "False" && presence == Presence::kHeard) ||
                      (ready == "Unknown" && presence == Presence::kSilent);
  out.needs_permit = should_evict && !evicting;
  return out;
}

bool is_unreachable(const Object& node) {
  return node && condition_of(node, kMachineUnreachable) == "True";
}

bool has_stopped(const Object& node) {
  return why_unreachable(node) == kStoppedReason;
}

Reachability::Facts facts_of(const Object& node) {
  KubeletAddress kubelet = kubelet_address(*node.as<core::v1::Node>());
  // Until a machine behind NAT has published its key, no other has a route to its address.
  auto address = ip::parse_address(kubelet.address);
  bool in_tunnel_range = address && pod_network::tunnel_range().contains(*address);
  bool awaits_route =
      in_tunnel_range &&
      node.annotation(pod_network::kPodNetworkAnnotation) == pod_network::kWireguardNetwork &&
      !node.annotation(pod_network::kWireguardKeyAnnotation);
  return {.target = {awaits_route ? "" : kubelet.address, kubelet.port},
          .marked = is_unreachable(node),
          .given_up = condition_of(node, "Ready") == "Unknown",
          .in_tunnel_range = in_tunnel_range,
          .is_real = node.annotation(stream::kEndpointAnnotation).has_value()};
}

ReachChange with_patch(ReachChange out, const Object& node, std::string_view type, int64_t now) {
  json::object condition{{"type", type},
                         {"status", out.is_true ? "True" : "False"},
                         {"reason", out.reason},
                         {"message", out.message},
                         {"lastTransitionTime", time_text(now)}};
  json::object status = part_of(node, "status");
  json::array list = array_in(status, "conditions");
  if (json::object* known = find_condition(list, type)) {
    *known = std::move(condition);
  } else {
    list.push_back(std::move(condition));
  }
  out.status_patch =
      json::serialize(json::object{{"status", json::object{{"conditions", std::move(list)}}}});
  return out;
}

std::optional<ReachChange> reach_change(const Object& node, Reach verdict, bool stopped,
                                        int64_t now) {
  // Its heartbeats don't take the tunnel, and so prove nothing about its Pods.
  bool blocked = verdict != Reach::kUnreachable && pod_network::is_tunnel_blocked(node);
  bool unreachable = blocked || verdict == Reach::kUnreachable;
  bool was_blocked = why_unreachable(node) == kBlockedReason;
  if (blocked == was_blocked &&
      (blocked || verdict == Reach::kUndecided || unreachable == is_unreachable(node)))
    return std::nullopt;
  ReachChange out{unreachable, "MachineReachable",
                  "The machine answers again: Services use its Pods", ""};
  if (blocked) {
    out.reason = kBlockedReason;
    out.message =
        "It is behind NAT, and no machine answers in its WireGuard tunnel: Services avoid its "
        "Pods. `kubus doctor` names the UDP ports that it must reach";
  } else if (unreachable && stopped) {
    out.reason = kStoppedReason;
    out.message = "The kubelet has ended, as at a shutdown, and " + facts_of(node).target.address +
                  " answers no probe: Services avoid its Pods";
  } else if (unreachable) {
    out.reason = kMachineUnreachable;
    out.message = "The kubelet's heartbeats have stopped, and " + facts_of(node).target.address +
                  " answers no probe: Services avoid its Pods";
  }
  return with_patch(std::move(out), node, kMachineUnreachable, now);
}

bool replaces_pods_early(const Object& cluster_settings) {
  return cluster_settings && flag_in(part_of(cluster_settings, "spec"), "replacePodsEarly");
}

bool makes_pods_unready_early(const Object& cluster_settings) {
  return cluster_settings && flag_in(part_of(cluster_settings, "spec"), "unreadyPodsEarly");
}

std::optional<ReachChange> death_change(const Object& node, bool enabled, bool stays_away,
                                        int64_t now) {
  bool may_be_dead = enabled && is_unreachable(node);
  if (condition_of(node, kMachineDead) == "True") {
    if (may_be_dead) return std::nullopt;
    return with_patch({false, "ReplacementEnded", "Its Pods are no longer replaced early", ""},
                      node, kMachineDead, now);
  }
  if (!may_be_dead || !stays_away || has_stopped(node) || nodes::is_shutting_down(node))
    return std::nullopt;
  const auto* returned =
      diagnosis::condition_in(node.as<core::v1::Node>()->status(), kMachineDead, "False");
  // A time far ahead is from a wrong clock.
  if (returned && std::abs(now - returned->last_transition_time().value_or(0)) < kUnsteadySeconds)
    return std::nullopt;
  return with_patch(
      {true, std::string(kMachineDead),
       "The machine still doesn't answer: Pods that may run twice get a replacement", ""},
      node, kMachineDead, now);
}

bool is_dead(const Object& node) {
  return is_unreachable(node) && condition_of(node, kMachineDead) == "True" &&
         entry_with_key(get(node.as<core::v1::Node>()->spec(), &core::v1::NodeSpec::taints),
                        kUnreachable) != nullptr;
}

bool is_leaving(const Object& node) {
  return nodes::is_shutting_down(node) &&
         entry_with_key(get(node.as<core::v1::Node>()->spec(), &core::v1::NodeSpec::taints),
                        kUnschedulable) != nullptr;
}

std::string_view condition_of(const Object& node, std::string_view type) {
  return status_of_condition(node.as<core::v1::Node>()->status(), type);
}

std::string zone_of(const Object& node) {
  return std::string(node.label("topology.kubernetes.io/region").value_or("")) + "/" +
         std::string(node.label("topology.kubernetes.io/zone").value_or(""));
}

}  // namespace kubus::controllers::nodelifecycle
