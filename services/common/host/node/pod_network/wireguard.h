// The private network of `--network wireguard`: the names under which components exchange its
// state. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/object.h"

namespace kubus::pod_network {

// Annotation of the namespace kube-system, with one of the two values; absent: it was never
// switched. The store checks each change, and repeats the value on each Node, so that its machine
// notices. On a NodeCredential it is what a joining machine demands, and then the answer.
inline constexpr const char* kPodNetworkAnnotation = "kubus.io/pod-network";
inline constexpr const char *kWireguardNetwork = "wireguard", *kPlainNetwork = "plain";

// Annotation of a Node and of a new NodeCredential: kHasWireguard, or what the machine lacks.
// Earlier programs don't write it.
inline constexpr const char* kWireguardSupportAnnotation = "kubus.io/wireguard-support";
inline constexpr const char* kHasWireguard = "yes";

// Annotation of a NodeCredential whose address is in tunnel_range().
inline constexpr const char* kBehindNatAnnotation = "kubus.io/behind-nat";
// How the store refuses such a machine without WireGuard.
inline constexpr const char* kUsesNoWireguard =
    "the cluster doesn't use WireGuard; run `kubus up --network wireguard` on the control plane";
// How it refuses an address that is taken.
inline constexpr const char* kAddressOfNode = "its address is that of the node ";
// Where a gateway returns the address from which it sees the client.
inline constexpr const char* kClientAddressPath = "/.well-known/kubus-client-address";

// Annotations of a Node that only its network agent writes.
inline constexpr const char* kWireguardKeyAnnotation = "kubus.io/wireguard-key";
inline constexpr const char* kWireguardPortAnnotation = "kubus.io/wireguard-port";
inline constexpr const char* kTunnelAddressAnnotation = "kubus.io/wireguard-address";
inline constexpr const char* kLocalAddressAnnotation = "kubus.io/wireguard-local-address";
// The nodes from which a machine behind NAT gets no answers, separated by commas.
inline constexpr const char* kUnreachedAnnotation = "kubus.io/wireguard-unreached";
// Starts that list once all machines that aren't behind NAT have been silent for a while.
inline constexpr std::string_view kTunnelBlocked = "*,";
inline bool is_tunnel_blocked(const Object& node) {
  return node.annotation(kUnreachedAnnotation).value_or("").starts_with(kTunnelBlocked);
}
// Those that the other machines need, in alphabetical order.
inline constexpr const char* kPeerAnnotations[] = {kTunnelAddressAnnotation,
                                                   kWireguardKeyAnnotation, kLocalAddressAnnotation,
                                                   kWireguardPortAnnotation};
// Whether it is one of these five.
bool is_wireguard_annotation(std::string_view key);

struct WireguardPeer {
  std::string key = {};  // public; "": the machine has published none
  uint16_t port = 0;
  // Of a machine behind NAT: its InternalIP, and its present address in its own network.
  std::optional<ip::Address> tunnel_address = {}, local_address = {};
  friend bool operator==(const WireguardPeer&, const WireguardPeer&) = default;
};
// Returns an empty peer if a value is malformed. The addresses may be empty.
WireguardPeer parse_wireguard_peer(std::string_view key, std::string_view port,
                                   std::string_view tunnel_address, std::string_view local_address);
WireguardPeer wireguard_peer_of(const Object& node);

// The addresses of machines behind NAT: a half of the range that RFC 2544 keeps off the internet.
ip::Range tunnel_range();

}  // namespace kubus::pod_network
