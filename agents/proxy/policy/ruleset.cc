#include "agents/proxy/policy/ruleset.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/special_addresses.h"
#include "services/common/host/node/pod_network/dns_ports.h"

namespace kubus::proxy {
namespace {

constexpr size_t kMaxElements = 2000;  // in one command

// Returns conditions of which one must hold: "", "tcp dport { 80, 8000-8010 } ".
std::vector<std::string> port_matches(const std::vector<PortRange>& ports) {
  std::map<std::string, std::vector<ip::Range>> by_protocol;  // ports merge as addresses do
  for (const PortRange& p : ports) {
    if (p.protocol.empty()) return {""};
    constexpr uint16_t kMaxPort = 65535;
    by_protocol[p.protocol].push_back(
        {{.number = p.first}, {.number = p.first == 0 ? kMaxPort : p.last}});
  }
  std::vector<std::string> out;
  for (auto& [protocol, ranges] : by_protocol) {
    std::vector<std::string> numbers;
    for (const ip::Range& r : ip::merged(std::move(ranges))) {
      auto first = static_cast<int>(r.first.number), last = static_cast<int>(r.last.number);
      numbers.push_back(first == last ? std::to_string(first) : fmt::format("{}-{}", first, last));
    }
    bool all = numbers.front().starts_with("0-");
    out.push_back(all ? fmt::format("meta l4proto {} ", protocol)
                      : fmt::format("{} dport {{ {} }} ", protocol, fmt::join(numbers, ", ")));
  }
  return out;
}

std::string block_match(const std::string& field, const std::vector<ip::Range>& blocks) {
  std::vector<std::string> ranges;
  for (const ip::Range& r : blocks)
    ranges.push_back(ip::text_of(r.first) + "-" + ip::text_of(r.last));
  return fmt::format("{} {{ {} }} ", field, fmt::join(ranges, ", "));
}

// Matches the address on the bridge of any node: the second one of the node's range.
std::string from_ingress_controller(const ip::Range& pods) {
  constexpr ip::Number kAll = UINT32_MAX;
  ip::Number nodes =
      (pods.last.number - pods.first.number) & ~(kAll >> ip::node_bits(ip::Family::kV4));
  return fmt::format("ip saddr & {} == {} ", ip::text_of({.number = kAll & ~nodes}),
                     ip::text_of(pods.first + 1));
}

// Returns the rules of a confined Pod for all destinations except Pods. They see the address after
// NAT, and "ct original" the one that the Pod has used. `has_bridges`: the first two addresses of
// each node's range are the node's.
std::vector<std::string> beyond_pods(ip::Family family, const InternalRanges& internal,
                                     bool has_bridges) {
  auto networks = [&](std::vector<ip::Range> ranges) {
    std::erase_if(ranges, [&](const ip::Range& r) { return r.family() != family; });
    return nft_networks(cidr_list(ranges));
  };
  const std::string field = nft_family(family) + " daddr", pods = networks(internal.pods);
  const std::string link_local = networks(ip::parse_range_list(ip::kLinkLocalRanges).value());
  std::vector<std::string> out{
      // The DNS servers of some clouds are there.
      fmt::format("{} {} meta l4proto {{ tcp, udp }} th dport {} return", field, link_local,
                  pod_network::kDnsPort),
      fmt::format("{} {} reject", field, link_local), fmt::format("{} != {} return", field, pods),
      // A node port, a host port or an external address.
      fmt::format("ct original {0} != {1} ct original {0} != {2} return", field, pods,
                  networks(internal.services))};
  static_assert(ip::node_bits(ip::Family::kV4) == 24);
  if (has_bridges) out.emplace_back("ip daddr & 0.0.0.254 == 0.0.0.0 return");
  return out;
}

// A Service can lead to a new Pod a moment before its AddressSet has it. So the first SYN is
// dropped, and only its repetition after a second is rejected. That takes ICMP: a reset would leave
// the bridge without the Service's address, and the Pod would ignore it.
std::vector<std::string> refusal_rules() {
  return {"tcp sport != @dropped add @dropped { tcp sport } drop", "reject"};
}

class Builder {
 public:
  Builder(ip::Family family, const AddressLookup& addresses,
          const std::optional<IngressController>& ingress, const InternalRanges& internal)
      : addresses_(addresses), internal_(internal), type_(nft_address_type(family)) {
    out_.family = family;
    if (!ingress || family != ip::Family::kV4) return;
    for (const ip::Range& pods : ingress->pods)
      from_ingress_.push_back(from_ingress_controller(pods));
  }

  PolicyRules build(const std::vector<LocalPod>& pods, const std::string& node_range) {
    std::vector<std::string> ingress, egress, confined, own, known;
    bool starting = false;
    for (const LocalPod& pod : pods) {
      const std::string& address = pod.address;
      if (address.empty()) {
        starting |= pod.isolation.is_selected();
        continue;
      }
      known.push_back(address);
      if (pod.isolation.confined)
        confined.push_back(address + " : jump " + confined_chain(*pod.isolation.confined));
      if (!pod.isolation.is_selected() && !pod.isolation.confined) continue;
      own.push_back(address + " . " + address);
      if (pod.isolation.ingress)
        ingress.push_back(address + " : goto " + chain_for(*pod.isolation.ingress, true));
      if (pod.isolation.egress)
        egress.push_back(address + " : jump " + chain_for(*pod.isolation.egress, false));
    }
    starting &= !node_range.empty();
    if (!starting) known.clear();
    out_.sets["ingress"] = {type_ + " : verdict", share(std::move(ingress))};
    out_.sets["egress"] = {type_ + " : verdict", share(std::move(egress))};
    out_.sets["confined"] = {type_ + " : verdict", share(std::move(confined))};
    out_.sets["own"] = {type_ + " . " + type_, share(std::move(own))};
    out_.sets["known"] = {type_, share(std::move(known))};
    std::vector<std::string> range;
    if (starting) range.push_back(node_range);
    out_.sets["starting"] = {type_ + "; flags interval", share(std::move(range))};
    return std::move(out_);
  }

 private:
  std::string chain_for(const Allowed& allowed, bool ingress) {
    std::vector<std::string> rules = with_peers({}, allowed, ingress);
    rules.emplace_back("drop");
    return add_chain(ingress ? "i" : "e", std::move(rules));
  }

  std::string confined_chain(const Allowed& allowed) {
    out_.sets.try_emplace(
        "dropped", PolicyRules::Set{"inet_service; flags dynamic,timeout; timeout 5s", share({})});
    std::vector<std::string> rules =
        with_peers(beyond_pods(out_.family, internal_, !from_ingress_.empty()), allowed, false);
    std::ranges::move(refusal_rules(), std::back_inserter(rules));
    return add_chain("c", std::move(rules));
  }

  std::vector<std::string> with_peers(std::vector<std::string> rules, const Allowed& allowed,
                                      bool ingress) {
    std::string field = nft_family(out_.family) + (ingress ? " saddr" : " daddr");
    for (const auto& [peers, ports] : allowed.by_peers) {
      std::vector<std::string> matches;
      if (peers.anyone) matches.emplace_back();
      if (!peers.sets.empty()) matches.push_back(field + " @" + set_for(peers.sets, type_) + " ");
      if (peers.ingress_controller)
        matches.insert(matches.end(), from_ingress_.begin(), from_ingress_.end());
      std::vector<ip::Range> blocks = peers.blocks;
      std::erase_if(blocks, [&](const ip::Range& r) { return r.family() != out_.family; });
      if (!blocks.empty()) matches.push_back(block_match(field, blocks));
      for (const std::string& peer : matches) {
        for (const std::string& port : port_matches(ports)) rules.push_back(peer + port + "return");
      }
    }
    if (!allowed.endpoints.empty()) {
      rules.push_back(field + " . meta l4proto . th dport @" +
                      set_for(allowed.endpoints, type_ + " . inet_proto . inet_service") +
                      " return");
    }
    return rules;
  }

  std::string add_chain(const char* prefix, std::vector<std::string> rules) {
    std::string name = prefix + policy::name_of(fmt::format("{}", fmt::join(rules, "\n")));
    out_.chains.emplace(name, std::move(rules));
    return name;
  }

  std::string set_for(const std::set<std::string>& keys, const std::string& type) {
    std::string name = "s" + policy::name_of(fmt::format("{}", fmt::join(keys, "\n")));
    if (!out_.sets.count(name)) out_.sets[name] = {type, addresses_(keys, out_.family), keys};
    return name;
  }

  const AddressLookup& addresses_;
  const InternalRanges& internal_;
  std::string type_;                       // of addresses
  std::vector<std::string> from_ingress_;  // a condition for each Pod range
  PolicyRules out_;
};

std::string key_in(const std::string& element) {
  return element.substr(0, element.find(" : "));
}

void write_elements(const char* verb, const std::string& table, const std::string& set,
                    const std::vector<std::string>& elements, std::string* out) {
  for (size_t at = 0; at < elements.size(); at += kMaxElements) {
    auto begin = elements.begin() + static_cast<ptrdiff_t>(at);
    auto end = begin + static_cast<ptrdiff_t>(std::min(kMaxElements, elements.size() - at));
    fmt::format_to(std::back_inserter(*out), "{} element {} {} {{ {} }}\n", verb, table, set,
                   fmt::join(begin, end, ", "));
  }
}

void change_elements(const std::string& table, const std::string& set, const SharedElements& from,
                     const SharedElements& to, std::string* out) {
  static const std::vector<std::string> kEmpty;
  if (from == to) return;
  const std::vector<std::string>&before = from ? *from : kEmpty, &now = to ? *to : kEmpty;
  std::vector<std::string> gone, fresh;
  std::set_difference(before.begin(), before.end(), now.begin(), now.end(),
                      std::back_inserter(gone));
  std::set_difference(now.begin(), now.end(), before.begin(), before.end(),
                      std::back_inserter(fresh));
  for (std::string& element : gone) element = key_in(element);
  write_elements("delete", table, set, gone, out);
  write_elements("add", table, set, fresh, out);
}

// Open connections pass, but a SYN is always judged. For some seconds after a server has reset a
// connection, the kernel counts a new one between the same ports as established.
std::vector<std::string> open_connections() {
  return {"ct state established tcp flags & (syn | ack) != syn accept",
          "ct state established meta l4proto != tcp accept", "ct state related accept"};
}

// Appends the rules that judge a new connection.
std::vector<std::string> base_rules(ip::Family family,
                                    std::vector<std::string> out = open_connections()) {
  for (const char* rule :
       {"{0} saddr . {0} daddr @own accept",
        // A Pod that policies select may have one of these addresses.
        "{0} saddr @starting {0} saddr != @known drop",
        "{0} daddr @starting {0} daddr != @known drop", "{0} saddr vmap @confined",
        "{0} saddr vmap @egress", "{0} daddr vmap @ingress"}) {
    out.push_back(fmt::format(fmt::runtime(rule), nft_family(family)));
  }
  return out;
}

constexpr const char* kNeighbourDiscovery =
    "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255 accept";

// Pods could reach each other by link-local and multicast addresses. Neighbour discovery needs
// those; unlike ARP, it passes the forward chain.
std::vector<std::string> ipv6_guard(const std::string& bridge, const std::string& pods) {
  std::vector<std::string> out;
  if (!pods.empty()) out.emplace_back(kNeighbourDiscovery);
  if (bridge.empty()) return out;
  for (auto [side, field] : {std::pair("iifname", "saddr"), std::pair("oifname", "daddr")}) {
    std::string other = pods.empty() ? "" : fmt::format("ip6 {} != {} ", field, pods);
    out.push_back(fmt::format("{} \"{}\" {}drop", side, bridge, other));
  }
  return out;
}

// The node reaches its Pods, except through the Ingress controller. IPVS sends what it forwards
// through the hook "output", too, with the client's address.
std::vector<std::string> output_rules(const Surroundings& around) {
  std::vector<std::string> out = open_connections();
  if (around.ingress)
    out.push_back(fmt::format("meta skuid {} ip daddr vmap @ingress", around.ingress->user));
  out.emplace_back("fib saddr type local accept");
  return base_rules(ip::Family::kV4, std::move(out));
}

// For connections of Pods to the node itself: to the API, the Ingress controller and all else.
std::vector<std::string> input_rules(ip::Family family, const Surroundings& around) {
  std::vector<std::string> out = open_connections();
  out.emplace_back("iif lo accept");
  if (family == ip::Family::kV6) {
    out.emplace_back(kNeighbourDiscovery);
    std::string other = around.ipv6_pods.empty() ? "" : "ip6 saddr != " + around.ipv6_pods + " ";
    if (!around.bridge.empty())
      out.push_back(fmt::format("iifname \"{}\" {}drop", around.bridge, other));
    if (around.ipv6_pods.empty()) return out;
  } else if (!around.services.empty()) {
    for (uint16_t port : {pod_network::kDnsPort, pod_network::kOwnDnsPort})
      out.push_back(fmt::format("ip daddr {} meta l4proto {{ tcp, udp }} th dport {} accept",
                                around.services, port));
  }
  out.push_back(fmt::format("{0} saddr @starting {0} saddr != @known drop", nft_family(family)));
  for (const char* map : {"confined", "egress"})
    out.push_back(fmt::format("{} saddr vmap @{}", nft_family(family), map));
  return out;
}

// Gives the Ingress controller's packets for other nodes' Pods the address that the kernel chooses
// for this node's Pods. Marked packets are for a Service, whose rules masquerade them.
std::string ingress_source_rule(const IngressController& ingress, const ip::Range& node_pods) {
  return fmt::format(
      "meta skuid {} ip daddr {} ip daddr != {} meta mark and 0x4000 == 0 snat to {}", ingress.user,
      nft_networks(cidr_list(ingress.pods)), ip::cidr_of(node_pods),
      ip::text_of(node_pods.first + 1));
}

// Filters come after NAT, so that traffic through a Service is judged by the Pod's address.
std::string base_chain(const std::string& table, const char* hook,
                       const std::vector<std::string>& rules, int priority = 0,
                       const char* type = "filter") {
  std::string out = fmt::format("add chain {0} {1} {{ type {2} hook {1} priority {3}; }}\n", table,
                                hook, type, priority);
  for (const std::string& rule : rules)
    out += fmt::format("add rule {} {} {}\n", table, hook, rule);
  return out;
}

}  // namespace

SharedElements share(std::vector<std::string> elements) {
  std::sort(elements.begin(), elements.end());
  elements.erase(std::unique(elements.begin(), elements.end()), elements.end());
  return std::make_shared<const std::vector<std::string>>(std::move(elements));
}

PolicyRules ruleset_of(ip::Family family, const std::vector<LocalPod>& pods,
                       const std::string& node_range, const AddressLookup& addresses,
                       const std::optional<IngressController>& ingress,
                       const InternalRanges& internal) {
  return Builder(family, addresses, ingress, internal).build(pods, node_range);
}

// What is referred to is created first and deleted last.
std::string changes(const std::string& table, const PolicyRules& from, const PolicyRules& to) {
  std::string out, target = nft_family(to.family) + " " + table;
  for (const auto& [name, set] : to.sets) {
    if (from.sets.count(name)) continue;
    const char* kind = set.type.find(" : ") == std::string::npos ? "set" : "map";
    out += fmt::format("add {} {} {} {{ type {}; }}\n", kind, target, name, set.type);
  }
  for (const auto& [name, rules] : to.chains) {
    if (from.chains.count(name)) continue;
    out += fmt::format("add chain {} {}\n", target, name);
    for (const std::string& rule : rules)
      out += fmt::format("add rule {} {} {}\n", target, name, rule);
  }
  for (const auto& [name, set] : to.sets) {
    auto before = from.sets.find(name);
    change_elements(target, name, before == from.sets.end() ? nullptr : before->second.elements,
                    set.elements, &out);
  }
  for (const auto& [name, rules] : from.chains) {
    if (!to.chains.count(name))
      out += fmt::format("flush chain {0} {1}\ndelete chain {0} {1}\n", target, name);
  }
  for (const auto& [name, set] : from.sets) {
    if (!to.sets.count(name)) out += fmt::format("delete set {} {}\n", target, name);
  }
  return out;
}

std::string update_addresses(const std::string& table, const std::set<std::string>& changed,
                             const AddressLookup& addresses, PolicyRules* rules) {
  std::string out;
  for (auto& [name, set] : rules->sets) {
    bool affected = std::any_of(changed.begin(), changed.end(),
                                [&](const std::string& key) { return set.from.count(key) > 0; });
    if (!affected) continue;
    SharedElements now = addresses(set.from, rules->family);
    change_elements(nft_family(rules->family) + " " + table, name, set.elements, now, &out);
    set.elements = std::move(now);
  }
  return out;
}

std::string whole(const std::string& table, const Surroundings& around,
                  const std::vector<PolicyRules>& families) {
  // IPVS takes the packets for Services from the hook "input" at 98; other NAT begins at 99.
  constexpr int kAfterIpvs = 110, kBeforeOtherNat = 98;
  std::string out = removal(table);
  std::map<ip::Family, std::vector<std::string>> base{
      {ip::Family::kV6, ipv6_guard(around.bridge, around.ipv6_pods)}};
  for (ip::Family family : ip::kFamilies)
    out += fmt::format("add table {} {}\n", nft_family(family), table);
  for (const PolicyRules& rules : families) {
    out += changes(table, {}, rules);
    for (std::string& rule : base_rules(rules.family))
      base[rules.family].push_back(std::move(rule));
  }
  for (const auto& [family, rules] : base) {
    std::string target = nft_family(family) + " " + table;
    out += base_chain(target, "forward", rules);
    out += base_chain(target, "input", input_rules(family, around), kAfterIpvs);
  }
  out += base_chain("ip " + table, "output", output_rules(around));
  if (around.ingress && around.node_pods) {
    out += base_chain("ip " + table, "postrouting",
                      {ingress_source_rule(*around.ingress, *around.node_pods)}, kBeforeOtherNat,
                      "nat");
  }
  return out;
}

}  // namespace kubus::proxy
