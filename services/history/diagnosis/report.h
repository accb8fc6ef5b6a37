// What a message of the kubelet, the scheduler or the store says, as fields. Decisions read these,
// and not the message. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace kubus::diagnosis {

enum class Topic : uint8_t {
  // The scheduler's reasons for a group of nodes.
  kLostNode,
  kNodeUnderPressure,
  kUninitializedNode,  // it waits for the cloud controller
  kControlPlaneOnly,
  kSelector,
  kTooManyPods,
  kInsufficient,  // of a resource
  kVolumeElsewhere,
  kNoPool,
  kPoolReserved,
  kGuestCannot,
  // Of a Pod.
  kNotPlaced,  // its scheduler hasn't answered
  kCsiDriver,
  kDiskNotMounted,
  kStaleFiles,  // a standby may have taken over
  kImageNotPushed,
  kImageNotDelivered,
  kDenied,  // by a webhook or a policy
  // Of a node.
  kPoolNearlyFull,
  kFilesSetAside,
  kRoomAgain,
  kClaimFillsDisk,
};

enum class Probe : uint8_t { kNone, kReadiness, kLiveness, kStartup };

struct Report {
  std::set<Topic> topics;
  bool has_several_reasons = false;  // of the scheduler
  std::optional<int> exit_code;
  Probe failed_probe = Probe::kNone;
  // The names of what has refused a write; "" if none is named.
  std::string policy, binding, webhook;
  bool webhook_denies = false;  // else it has failed
  // The names of what a Pod's claim waits for; "" if none is named.
  std::string revert, move;

  bool has(Topic topic) const { return topics.contains(topic); }
  // Whether the scheduler has refused all nodes for this one reason.
  bool has_only(Topic topic) const { return has(topic) && !has_several_reasons; }
  // Whether the kubelet ends the container for the probe that has failed.
  bool probe_kills() const {
    return failed_probe == Probe::kLiveness || failed_probe == Probe::kStartup;
  }
};

Report report_in(std::string_view message);

}  // namespace kubus::diagnosis
