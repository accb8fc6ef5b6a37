// The network of guests: direct routes that Flannel's host-gw makes from a reduced view of the
// Nodes, and the DNS of our nodes. Pure.
#pragma once

#include <string>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/object.h"

namespace kubus::pod_network {

// guests::kMark, which belongs to a higher layer.
inline constexpr std::string_view kGuestLabel = "kubus.io/guest";
inline bool has_guest_label(const Object& node) {
  return node.label(kGuestLabel).has_value();
}

// On a Node: the setting of its machine that doesn't work with guests, if there is one.
inline constexpr const char* kGuestObstacleAnnotation = "kubus.io/guest-obstacle";
// A condition of a guest's Node. While it is True, its message is the obstacle.
inline constexpr const char* kPodNetworkIncomplete = "PodNetworkIncomplete";
inline constexpr const char* kGuestsExcludeWireguard =
    "guests and the private network (--network wireguard) exclude each other, because a guest "
    "can't encrypt its Pods' packets";

// An EndpointSlice of kube-dns for the guests' kube-proxy. Our nodes don't count it as endpoints:
// each passes the questions for its own entry on to its DNS agent.
inline constexpr const char* kGuestDnsSlice = "kube-dns-for-guests";
inline bool is_guest_dns_slice(const Object& slice) {
  return slice.name() == kGuestDnsSlice && slice.ns() == "kube-system";
}

// Whether the node has programs of 0.3.0 or earlier.
bool predates_guests(const Object& node);
// Returns why the node can't share a Pod network with a guest at this address; "" if it can.
std::string obstacle_to_guest(const Object& node, const ip::Address& guest);

}  // namespace kubus::pod_network
