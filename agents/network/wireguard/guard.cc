#include "agents/network/wireguard/guard.h"

#include <fmt/format.h>

#include <set>
#include <vector>

namespace kubus::network {
namespace {

// "accept" ends only these chains: firewalls and NetworkPolicies still apply. Incoming packets are
// checked before their destination is translated, so NodePorts and replies to Pods pass.
constexpr const char* kGuard = R"(add table {table}
delete table {table}
table {table} {{
 chain incoming {{
  type filter hook prerouting priority -300;
  iifname {{ "lo", "{device}" }} accept
  {from_own_pods}
  {ip} saddr {{ {inside} }} drop
  {ip} daddr {{ {inside} }} drop
  {ip} daddr {{ {services} }} drop
 }}
 chain outgoing {{
  type filter hook postrouting priority 300;
  oifname {{ "lo", "{device}" }} accept
  {to_own_pods}
  {ip} daddr {{ {inside} }} drop
 }}
 chain passing {{
  type filter hook forward priority -150;
  iifname != "{device}" oifname != "{device}" accept
  tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu
  ct state established,related accept
  ct status dnat accept
  iifname "{device}" {ip} daddr != {{ {pods} }} drop
 }}
 chain loops {{
  type filter hook output priority -150;
  oifname "{device}" udp sport {port} drop
 }}
}}
)";

std::string guard_of_family(const Cluster& cluster, const Machines& machines, ip::Family family) {
  const PrivateNetwork& network = *cluster.wireguard;
  const bool v6 = family == ip::Family::kV6;
  const char* ip = v6 ? "ip6" : "ip";
  const std::string pods = ip::cidrs_of(cluster.pods.of(family), ", ");
  std::set<ip::Address> behind_nat;
  if (network.tunnel_address) behind_nat.insert(*network.tunnel_address);
  for (const auto& [name, machine] : machines) {
    if (machine.wireguard.tunnel_address) behind_nat.insert(*machine.wireguard.tunnel_address);
  }
  std::string inside = pods;
  for (const ip::Address& address : behind_nat) {
    if (!v6 && !cluster.pods.contains({address, address})) inside += ", " + ip::text_of(address);
  }
  std::string from = fmt::format("iifname \"{}\" accept", network.bridge),
              to = fmt::format("oifname \"{}\" accept", network.bridge);
  // The interfaces of another runtime's Pods are known only by their routes.
  if (network.bridge.empty()) {
    std::string own = pods;
    if (auto self = machines.find(cluster.node); self != machines.end()) {
      if (auto range = v6 ? self->second.ipv6_pods : self->second.pods) own = ip::cidr_of(*range);
    }
    from = fmt::format("{} saddr {{ {}{} }} fib saddr . iif oif exists accept", ip, own,
                       v6 ? ", fe80::/10" : "");
    to = fmt::format("{} daddr {{ {} }} accept", ip, own);
  }
  return fmt::format(
      fmt::runtime(kGuard), fmt::arg("table", guard_table(network.device, family)),
      fmt::arg("device", network.device), fmt::arg("ip", ip), fmt::arg("inside", inside),
      fmt::arg("pods", pods), fmt::arg("services", ip::cidrs_of(network.services.of(family), ", ")),
      fmt::arg("from_own_pods", from), fmt::arg("to_own_pods", to), fmt::arg("port", network.port));
}

}  // namespace

std::string guard_table(const std::string& device, ip::Family family) {
  return fmt::format("{} kubus-{}", family == ip::Family::kV6 ? "ip6" : "ip", device);
}

std::string guard_commands(const Cluster& cluster, const Machines& machines) {
  return guard_of_family(cluster, machines, ip::Family::kV4) +
         (cluster.pods.v6 ? guard_of_family(cluster, machines, ip::Family::kV6) : "");
}

}  // namespace kubus::network
