#include "agents/network/routes/plan.h"

#include <algorithm>
#include <sstream>

namespace kubus::network {
namespace {

// Outer IPv4, UDP and VXLAN headers, and the inner Ethernet header.
constexpr uint32_t kTunnelBytes = 50;
constexpr uint32_t kUsualMtu = 1500, kMinIpv6Mtu = 1280;
constexpr int kAddressBits = 32, kTunnelIdBits = 24;

// Collects results, of which the first failure counts.
class Outcome {
 public:
  void add(Status s) {
    if (all_) all_ = std::move(s);
  }
  Status take() { return std::move(all_); }

 private:
  Status all_;
};

Tunnel tunnel_of(const Cluster& cluster, const Machine& self) {
  Tunnel out{cluster.device, tunnel_id(cluster), self.pods.first};
  if (self.ipv6_pods && cluster.pods.contains(*self.ipv6_pods))
    out.ipv6_address = self.ipv6_pods->last;
  return out;
}

// The tunnel carries both families over IPv4. `path`: to the machine's IPv4 address.
void route_through_tunnel(const ip::Range& pods, const Machine& machine, const Path& path,
                          State* to) {
  if (!to->tunnel) return;
  Route route{to->tunnel->device, machine.pods.first,
              (path.mtu == 0 ? kUsualMtu : path.mtu) - kTunnelBytes};
  to->machines[route.gateway] = machine.address;
  if (pods.family() == ip::Family::kV6) {
    route.gateway = ipv6_gateway(route.gateway);
    route.mtu = std::max(route.mtu, kMinIpv6Mtu);
  }
  to->routes[pods] = std::move(route);
}

// All Pod ranges lead into the tunnel, which drops the packets for which it has no peer.
State plan_wireguard(const Cluster& cluster, const Machines& machines,
                     const std::function<Path(const ip::Address&)>& path_to) {
  constexpr uint32_t kWireguardBytes = 80;
  State out;
  auto add = [&](const ip::Range& range, uint32_t path_mtu) {
    uint32_t mtu = std::min(path_mtu == 0 ? kUsualMtu : path_mtu, kUsualMtu) - kWireguardBytes;
    if (range.family() == ip::Family::kV6) mtu = std::max(mtu, kMinIpv6Mtu);
    out.routes[range] = {cluster.wireguard->device, {}, mtu};
  };
  for (ip::Family family : ip::kFamilies) {
    for (const ip::Range& range : cluster.pods.of(family)) {
      // A range for one node may be this one's, whose own route must win.
      if (ip::bits_of(range) < ip::node_bits(family)) add(range, 0);
    }
  }
  for (const auto& [name, machine] : machines) {
    if (name == cluster.node || !cluster.pods.contains(machine.pods)) continue;
    Path path = machine.wireguard.tunnel_address ? Path() : path_to(machine.address);
    if (path.kind == Path::Kind::kHere) continue;  // simulated Nodes
    add(machine.pods, path.mtu);
    if (machine.ipv6_pods && cluster.pods.contains(*machine.ipv6_pods))
      add(*machine.ipv6_pods, path.mtu);
    if (auto own = tunnel_range_of(cluster, machine)) add(*own, 0);
  }
  return out;
}

}  // namespace

std::optional<ip::Range> tunnel_range_of(const Cluster& cluster, const Machine& machine) {
  const std::optional<ip::Address>& address = machine.wireguard.tunnel_address;
  if (!address || cluster.pods.contains({*address, *address})) return std::nullopt;
  return ip::Range{*address, *address};
}

Mac mac_of(const ip::Address& address) {
  // Locally administered, and no group.
  return {0x0a,
          0x6b,
          static_cast<uint8_t>(address.number >> 24),
          static_cast<uint8_t>(address.number >> 16),
          static_cast<uint8_t>(address.number >> 8),
          static_cast<uint8_t>(address.number)};
}

ip::Address ipv6_gateway(const ip::Address& gateway) {
  constexpr ip::Number kLinkLocal = ip::Number{0xfe80} << 112;
  return {ip::Family::kV6, kLinkLocal | gateway.number};
}

uint32_t tunnel_id(const Cluster& cluster) {
  return static_cast<uint32_t>(cluster.pods.v4.first.number >> (kAddressBits - kTunnelIdBits));
}

State plan(const Cluster& cluster, const Machines& machines,
           const std::function<Path(const ip::Address&)>& path_to) {
  if (cluster.wireguard) return plan_wireguard(cluster, machines, path_to);
  State out;
  auto is_direct = [&](const Path& path) {
    return path.kind == Path::Kind::kSegment && !cluster.vxlan_only;
  };
  auto self = machines.find(cluster.node);
  for (const auto& [name, machine] : machines) {
    if (name == cluster.node || !cluster.pods.contains(machine.pods)) continue;
    Path path = path_to(machine.address);
    if (path.kind == Path::Kind::kHere) continue;  // simulated Nodes
    if (self != machines.end()) out.tunnel = tunnel_of(cluster, self->second);
    if (machine.is_guest) {
      if (path.kind == Path::Kind::kSegment)
        out.routes[machine.pods] = {path.device, machine.address, 0, true};
    } else if (is_direct(path)) {
      out.routes[machine.pods] = {path.device, machine.address, 0};
    } else {
      route_through_tunnel(machine.pods, machine, path, &out);
    }
    if (!machine.ipv6_pods || !cluster.pods.contains(*machine.ipv6_pods)) continue;
    Path ipv6_path = machine.ipv6_address ? path_to(*machine.ipv6_address) : Path();
    if (machine.ipv6_address && is_direct(ipv6_path)) {
      out.routes[*machine.ipv6_pods] = {ipv6_path.device, *machine.ipv6_address, 0};
    } else {
      route_through_tunnel(*machine.ipv6_pods, machine, path, &out);
    }
  }
  return out;
}

Status carry_out(const State& wanted, Kernel& kernel) {
  auto present = kernel.read();
  if (!present) return present.error();
  Outcome outcome;
  if (wanted.tunnel && wanted.tunnel != present->tunnel) {
    outcome.add(kernel.create(*wanted.tunnel));
    if (present = kernel.read(); !present) return present.error();
  }
  outcome.add(change_routes(*present, wanted, kernel));
  if (!wanted.tunnel && present->tunnel) outcome.add(kernel.remove_tunnel());
  return outcome.take();
}

Status change_routes(const State& present, const State& wanted, Kernel& kernel) {
  Outcome outcome;
  for (const auto& [gateway, machine] : wanted.machines) {
    auto had = present.machines.find(gateway);
    if (had == present.machines.end() || had->second != machine)
      outcome.add(kernel.set_machine(gateway, machine));
  }
  for (const auto& [range, route] : wanted.routes) {
    auto had = present.routes.find(range);
    if (had == present.routes.end() || had->second != route)
      outcome.add(kernel.set_route(range, route));
  }
  for (const auto& [range, route] : present.routes) {
    if (!wanted.routes.count(range)) outcome.add(kernel.remove_route(range));
  }
  for (const auto& [gateway, machine] : present.machines) {
    if (!wanted.machines.count(gateway)) outcome.add(kernel.remove_machine(gateway));
  }
  return outcome.take();
}

// Lines: "NAME ADDRESS FIRST-POD LAST-POD [IPV6-PODS [IPV6-ADDRESS]]", and after it
// "NAME wireguard KEY PORT [TUNNEL-ADDRESS [LOCAL-ADDRESS]]" or "NAME guest".
std::string to_text(const Machines& machines) {
  std::string out;
  for (const auto& [name, machine] : machines) {
    out += name;
    for (const ip::Address& address : {machine.address, machine.pods.first, machine.pods.last})
      out += " " + ip::text_of(address);
    if (machine.ipv6_pods) out += " " + ip::cidr_of(*machine.ipv6_pods);
    if (machine.ipv6_pods && machine.ipv6_address) out += " " + ip::text_of(*machine.ipv6_address);
    out += "\n";
    if (machine.is_guest) out += name + " guest\n";
    const pod_network::WireguardPeer& peer = machine.wireguard;
    if (peer.key.empty()) continue;
    out += name + " wireguard " + peer.key + " " + std::to_string(peer.port);
    for (const auto& address : {peer.tunnel_address, peer.local_address})
      out += address ? " " + ip::text_of(*address) : "";
    out += "\n";
  }
  return out;
}

Machines machines_from(std::string_view text) {
  Machines out;
  std::istringstream in{std::string(text)};
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    std::string name, address, first, last, ipv6_pods, ipv6_address;
    words >> name >> address;
    if (address == "guest" && out.contains(name)) out[name].is_guest = true;
    if (auto known = out.find(name); known != out.end() && address == "wireguard") {
      std::string key, port, tunnel, local;
      words >> key >> port >> tunnel >> local;
      known->second.wireguard = pod_network::parse_wireguard_peer(key, port, tunnel, local);
    }
    words >> first >> last >> ipv6_pods >> ipv6_address;
    auto a = ip::parse_address(address), f = ip::parse_address(first), l = ip::parse_address(last);
    if (a && f && l)
      out[name] = {*a, {*f, *l}, ip::parse_range(ipv6_pods), ip::parse_address(ipv6_address)};
  }
  return out;
}

}  // namespace kubus::network
