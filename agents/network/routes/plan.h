// Decides how a machine reaches the Pods of the others. Pure.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "agents/network/routes/kernel.h"
#include "schemas/lib/base/range_list.h"
#include "services/common/host/node/pod_network/wireguard.h"

namespace kubus::network {

// A Node as far as routing needs it.
struct Machine {
  ip::Address address;  // its InternalIP
  ip::Range pods;
  std::optional<ip::Range> ipv6_pods = {};
  std::optional<ip::Address> ipv6_address = {};
  pod_network::WireguardPeer wireguard = {};
  bool is_guest = false;  // it has no tunnel, so its route is direct or missing
  friend bool operator==(const Machine&, const Machine&) = default;
};
using Machines = std::map<std::string, Machine>;  // by name

// This machine's settings for WireGuard.
struct PrivateNetwork {
  std::string device;
  uint16_t port = 0;
  ip::ClusterRanges services = {};
  std::string bridge = {};                         // of its Pods; "": another runtime has them
  std::optional<ip::Address> tunnel_address = {};  // if it is behind NAT
};

// The same on all machines of a cluster, except for the names.
struct Cluster {
  std::string node;        // this machine's
  std::string device;      // name of the VXLAN interface
  ip::ClusterRanges pods;  // the addresses of all Pods
  bool vxlan_only = false;
  std::optional<PrivateNetwork> wireguard = {};  // replaces direct routes and VXLAN
};

// The virtual network's number: the first 24 bits of the first Pod range, which tells apart
// clusters that share a machine.
uint32_t tunnel_id(const Cluster& cluster);

// Returns the address of a machine behind NAT, unless it would hide that of a Pod.
std::optional<ip::Range> tunnel_range_of(const Cluster& cluster, const Machine& machine);

// Returns what the kernel must have. Machines with Pods outside of the cluster's ranges are left
// out.
State plan(const Cluster& cluster, const Machines& machines,
           const std::function<Path(const ip::Address&)>& path_to);

// Brings the kernel to that state: packets always have a route while one is replaced. Continues
// after a failure, and returns the first.
Status carry_out(const State& wanted, Kernel& kernel);
// The same for the machines and routes of a part of the state, without reading the kernel.
Status change_routes(const State& present, const State& wanted, Kernel& kernel);

// The machines as text for a file, for a start without a bus. Malformed lines are skipped.
std::string to_text(const Machines& machines);
Machines machines_from(std::string_view text);

}  // namespace kubus::network
