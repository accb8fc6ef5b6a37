#include "agents/proxy/firewall/openings.h"

#include <fmt/format.h>

#include "agents/proxy/nft/family.h"
#include "services/common/host/node/pod_network/wireguard.h"

namespace kubus::proxy {
namespace {

constexpr int kVxlanPort = 8472;

struct Condition {
  std::string iptables, nftables;
  PlainMatch plain = {.complete = false};
  Condition operator+(const Condition& other) const {
    const PlainMatch &a = plain, &b = other.plain;
    return {iptables + other.iptables,
            nftables + other.nftables,
            {a.source + b.source, a.destination + b.destination, a.protocol + b.protocol,
             a.ports + b.ports, a.complete && b.complete}};
  }
};

Condition from(const std::string& range) {
  return {fmt::format("-s {} ", range),
          fmt::format("{} saddr {} ", nft_family(ip::family_of(range)), range),
          {.source = range}};
}

Condition to(const std::string& range) {
  return {fmt::format("-d {} ", range),
          fmt::format("{} daddr {} ", nft_family(ip::family_of(range)), range),
          {.destination = range}};
}

Condition to_ports(const char* protocol, int first, int last) {
  return {fmt::format("-p {} --dport {}:{} ", protocol, first, last),
          fmt::format("{} dport {}-{} ", protocol, first, last),
          {.protocol = protocol, .ports = fmt::format("{}-{}", first, last)}};
}

Condition to_port(const char* protocol, int port) {
  return {fmt::format("-p {} --dport {} ", protocol, port),
          fmt::format("{} dport {} ", protocol, port),
          {.protocol = protocol, .ports = std::to_string(port)}};
}

// WireGuard answers only its peers, which may be anywhere. A node behind NAT needs no rule of the
// administrator: the other nodes reach its components through the tunnel.
std::vector<Condition> wireguard_conditions(const ClusterTraffic& t, Hook hook) {
  constexpr int kFirstImagesPort = 10270, kLastImagesPort = 10299;
  const Condition tunnel{
      fmt::format("-i {} ", t.wireguard), fmt::format("iifname \"{}\" ", t.wireguard), {}};
  const Condition behind_nat = tunnel + from(ip::cidr_of(pod_network::tunnel_range()));
  std::vector<Condition> out;
  if (hook == Hook::kForward) {
    for (const ip::Range& pods : t.pods.of(ip::Family::kV4))
      out.push_back(behind_nat + to(ip::cidr_of(pods)));
    return out;
  }
  out = {to_port("udp", t.wireguard_port),
         behind_nat + Condition{"-m conntrack --ctstate RELATED,ESTABLISHED ",
                                "ct state established,related "}};
  if (t.tunnel_address.empty()) return out;
  const Condition to_node = tunnel + to(t.tunnel_address);
  out.push_back(to_node + Condition{"-p icmp ", "ip protocol icmp "});
  out.push_back(to_node + to_ports("tcp", kFirstImagesPort, kLastImagesPort));
  for (uint16_t port : t.ports) out.push_back(to_node + to_port("tcp", port));
  return out;
}

// Those of a family's first Pod range include the conditions that name no Pod range.
std::vector<Condition> conditions(const ClusterTraffic& t, Hook hook, const ip::Range& pod_range,
                                  const ip::Range& service_range) {
  const std::string pods = ip::cidr_of(pod_range);
  const std::vector<ip::Range> all = t.pods.of(pod_range.family());
  const bool is_first = pod_range == all.front();
  const Condition known{"-m conntrack --ctstate RELATED,ESTABLISHED ",
                        "ct state established,related "};
  const Condition translated{"-m conntrack --ctstate DNAT ", "ct status dnat "};
  // The rules of Services mark what they masquerade: its endpoint may be on a node's own network.
  const Condition marked{"-m mark --mark 0x4000/0x4000 ", "meta mark and 0x4000 != 0 "};
  // It only narrows the source address, which is enough for a plain match.
  Condition bridge{"", "", {}};
  if (!t.bridge.empty())
    bridge = {fmt::format("-i {} ", t.bridge), fmt::format("iifname \"{}\" ", t.bridge), {}};
  const Condition own_pods = bridge + from(pods);
  std::vector<Condition> out{from(pods) + known};
  if (is_first) out.push_back(translated + marked);
  if (hook == Hook::kForward) {
    out.insert(out.end(), {own_pods, to(pods) + known});
    for (const ip::Range& other : all) out.push_back(from(ip::cidr_of(other)) + to(pods));
    out.push_back(to(pods) + translated);
    if (is_first) out.push_back(translated + known);
    // Neighbour discovery between Pods uses link-local and multicast addresses.
    if (is_first && pod_range.family() == ip::Family::kV6 && !t.bridge.empty()) {
      out.push_back(bridge + Condition{fmt::format("-o {} ", t.bridge),
                                       fmt::format("oifname \"{}\" ", t.bridge)});
    }
    for (const ip::Address& peer : t.peers) {
      if (peer.family == pod_range.family()) out.push_back(from(ip::text_of(peer)) + to(pods));
    }
    return out;
  }
  // Pods reach the node through Services, and its components. Its other programs stay closed.
  // The address of the DNS is the node's own, where all of them would answer.
  const Condition to_service = own_pods + to(ip::cidr_of(service_range));
  out.insert(out.end(), {to_service + to_port("udp", t.dns_port),
                         t.ipvs ? to_service : to_service + to_port("tcp", t.dns_port),
                         own_pods + translated});
  for (uint16_t port : t.ports) out.push_back(own_pods + to_port("tcp", port));
  if (!is_first || pod_range.family() == ip::Family::kV6) return out;
  if (t.ipvs) {
    for (const char* protocol : {"tcp", "udp"}) out.push_back(to_ports(protocol, 30000, 32767));
  }
  for (const ip::Address& peer : t.peers) {
    if (peer.family == ip::Family::kV4)
      out.push_back(from(ip::text_of(peer)) + to_port("udp", kVxlanPort));
  }
  return out;
}

}  // namespace

std::vector<Opening> openings(const ClusterTraffic& traffic, Hook hook) {
  std::vector<Opening> out;
  auto add = [&](const ip::Range& services) {
    for (const ip::Range& pods : traffic.pods.of(services.family())) {
      for (const Condition& c : conditions(traffic, hook, pods, services))
        out.push_back({pods.family(), c.iptables, c.nftables, c.plain});
    }
  };
  add(traffic.services.v4);
  if (traffic.services.v6) add(*traffic.services.v6);
  if (traffic.wireguard.empty()) return out;
  for (const Condition& c : wireguard_conditions(traffic, hook))
    out.push_back({ip::Family::kV4, c.iptables, c.nftables, c.plain});
  return out;
}

}  // namespace kubus::proxy
