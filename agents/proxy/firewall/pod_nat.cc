#include "agents/proxy/firewall/pod_nat.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>

#include "agents/proxy/conntrack/resets.h"
#include "agents/proxy/nft/family.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/refusals/refusal_search.h"

namespace kubus::proxy {
namespace {

// 0: it isn't a port.
uint16_t port_at(const boost::json::value& mapping, std::string_view key) {
  int64_t n = number_in(mapping, key);
  return n > 0 && n <= UINT16_MAX ? static_cast<uint16_t>(n) : uint16_t{0};
}

RefusedObject owner_in(const boost::json::value& cached) {
  RefusedObject out{{&schema::builtin_kind("", "pods"), "", ""}, ""};
  for (const boost::json::value& argument : array_in(cached, "cniArgs")) {
    const auto* pair = argument.if_array();
    if (!pair || pair->size() != 2 || !pair->back().is_string()) continue;
    std::string_view value = pair->back().get_string();
    if (pair->front() == "K8S_POD_NAMESPACE") out.key.ns = value;
    if (pair->front() == "K8S_POD_NAME") out.key.name = value;
    if (pair->front() == "K8S_POD_UID") out.uid = value;
  }
  return out;
}

std::string host_port_rules(const HostPort& p) {
  std::string family = nft_family(p.pod.family), pod = ip::text_of(p.pod);
  std::string match = fmt::format("{} dport {}", p.protocol, p.port);
  if (p.address) match += fmt::format(" {} daddr {}", family, ip::text_of(*p.address));
  std::string rules = fmt::format("  {} dnat to {}\n", match, ip::with_port(pod, p.pod_port));
  if (p.pod.family != ip::Family::kV4) return rules;
  // The rules of Services masquerade marked packets: replies to these must pass the node.
  return fmt::format("  {} ip saddr 127.0.0.0/8 meta mark set meta mark or 0x4000\n", match) +
         rules;
}

std::string pod_nat_table(const std::string& table, const ClusterTraffic& traffic,
                          ip::Family family, const std::vector<HostPort>& ports) {
  bool v6 = family == ip::Family::kV6;
  const ip::ClusterRanges& pods = traffic.pods;
  std::string rules, returning;
  // The addresses of the DNS, and with IPVS of all Services, are local ones too.
  for (const ip::Range& services : traffic.services.of(family))
    rules += fmt::format("  {} daddr {} return\n", nft_family(family), ip::cidr_of(services));
  for (const HostPort& p : ports) {
    if (p.pod.family != family || !pods.contains({p.pod, p.pod})) continue;
    rules += host_port_rules(p);
    // A Pod would drop packets from its own address. This precedes the rules of Services, which
    // keep the addresses of Pods, and so it also covers what the network plugin has translated.
    returning += fmt::format("  {0} saddr {1} {0} daddr {1} masquerade\n", nft_family(family),
                             ip::text_of(p.pod));
  }
  return fmt::format(
      R"(table {ip} {table} {{
 chain host_ports {{
{rules} }}
 chain prerouting {{
  type nat hook prerouting priority -99;
  fib daddr type local goto host_ports
 }}
 chain output {{
  type nat hook output priority -99;
  {routable}fib daddr type local goto host_ports
 }}
 chain returning {{
  type nat hook postrouting priority 98;
{returning} }}
 chain postrouting {{
  type nat hook postrouting priority 101;
  {ip} saddr {pods} {ip} daddr != {pods} {ip} daddr != {multicast} oifname != "{bridge}" masquerade
 }}
{resets}}}
)",
      fmt::arg("ip", nft_family(family)), fmt::arg("table", table), fmt::arg("rules", rules),
      fmt::arg("returning", returning), fmt::arg("routable", v6 ? "ip6 daddr != ::1 " : ""),
      fmt::arg("pods", nft_networks(cidr_list(pods.of(family)))),
      fmt::arg("resets", reset_chains(family, nft_networks(cidr_list(pods.of(family))))),
      fmt::arg("bridge", traffic.bridge), fmt::arg("multicast", v6 ? "ff00::/8" : "224.0.0.0/4"));
}

}  // namespace

std::vector<HostPort> parse_host_ports(const std::string& cached) {
  boost::system::error_code code;
  boost::json::value all = boost::json::parse(cached, code);
  std::vector<HostPort> out;
  for (const boost::json::value& mapping :
       array_in(object_in(all, "capabilityArgs"), "portMappings")) {
    std::string host = string_in(mapping, "HostIP");
    HostPort p{to_lower(string_in(mapping, "Protocol")), ip::parse_address(host),
               port_at(mapping, "HostPort"), ip::Address(), port_at(mapping, "ContainerPort")};
    if (p.protocol != "tcp" && p.protocol != "udp" && p.protocol != "sctp") continue;
    if (p.port == 0 || p.pod_port == 0 || (!host.empty() && !p.address)) continue;
    p.owner = owner_in(all);
    for (const boost::json::value& interface : array_in(object_in(all, "result"), "interfaces"))
      p.sandbox += string_in(interface, "sandbox");
    for (const boost::json::value& given : array_in(object_in(all, "result"), "ips")) {
      std::string cidr = string_in(given, "address");
      auto pod = ip::parse_address(cidr.substr(0, cidr.find('/')));
      if (!pod || (p.address && p.address->family != pod->family)) continue;
      out.push_back(p);
      out.back().pod = *pod;
      if (p.address && p.address->number == 0) out.back().address.reset();
    }
  }
  return out;
}

std::string pod_nat_commands(const std::string& table, const ClusterTraffic& traffic,
                             const std::vector<HostPort>& ports) {
  std::string out = removal(table) + pod_nat_table(table, traffic, ip::Family::kV4, ports);
  if (traffic.pods.v6) out += pod_nat_table(table, traffic, ip::Family::kV6, ports);
  return out;
}

Complaints drop_refused(const std::function<Status(const std::vector<HostPort>&)>& dry_run,
                        std::vector<HostPort>* ports) {
  using Search = refusals::RefusalSearch<RefusedObject>;
  std::set<RefusedObject> pods;
  for (const HostPort& p : *ports) pods.insert(p.owner);
  Search search({pods.begin(), pods.end()});
  while (search.state() == Search::State::kRunning) {
    std::set<RefusedObject> tried = search.trial();
    std::vector<HostPort> some = *ports;
    std::erase_if(some, [&](const HostPort& p) { return !tried.contains(p.owner); });
    search.record(dry_run(some));
  }
  std::erase_if(*ports, [&](const HostPort& p) { return search.refused().contains(p.owner); });
  return search.refused();
}

}  // namespace kubus::proxy
