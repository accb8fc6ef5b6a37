#include "agents/proxy/policy/isolation.h"

#include <algorithm>

#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/confined.h"
#include "services/common/kinds/policy/connection.h"

namespace kubus::proxy {
namespace {

std::string lower(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(),
                 [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; });
  return text;
}

// Collects the rules of all policies for one direction of a Pod.
class Direction {
 public:
  Direction(const Object& pod, bool incoming) : pod_(pod), incoming_(incoming) {}

  // `ns`: the namespace of the rule's AddressSets.
  void add(const policy::Rule& rule, std::string_view ns) {
    Peers peers{.anyone = rule.anyone, .sets = {}, .blocks = rule.blocks};
    for (const policy::PodSet& set : rule.pods) {
      std::string key = std::string(ns) + "/" + set.name();
      (set.port.empty() ? peers.sets : endpoints_).insert(std::move(key));
      peers.ingress_controller |= incoming_ && policy::has_ingress_controller(set, pod_.ns());
    }
    if (!peers.anyone && peers.sets.empty() && peers.blocks.empty()) return;
    if (rule.ports.empty()) merge(peers, &by_ports_[PortRange()]);
    for (const policy::Port& port : rule.ports) {
      if (auto ports = numbers(port)) merge(peers, &by_ports_[*ports]);
    }
  }

  Allowed take() {
    Allowed out{.by_peers = {}, .endpoints = std::move(endpoints_)};
    for (auto& [ports, peers] : by_ports_) {
      peers.blocks = ip::merged(std::move(peers.blocks));
      out.by_peers[std::move(peers)].push_back(ports);
    }
    return out;
  }

 private:
  // nullopt: the Pod has no port of that name.
  std::optional<PortRange> numbers(const policy::Port& port) const {
    PortRange out{lower(port.protocol), port.first, port.last};
    if (port.name.empty()) return out;
    int number = pods::named_port(pod_, port.name, port.protocol);
    out.first = out.last = static_cast<uint16_t>(number);
    return number == 0 ? std::nullopt : std::optional(out);
  }

  static void merge(const Peers& from, Peers* into) {
    if (into->anyone) return;
    if (from.anyone) {
      *into = {.anyone = true, .sets = {}, .blocks = {}};
      return;
    }
    into->ingress_controller |= from.ingress_controller;
    into->sets.insert(from.sets.begin(), from.sets.end());
    into->blocks.insert(into->blocks.end(), from.blocks.begin(), from.blocks.end());
  }

  const Object& pod_;
  bool incoming_;
  std::map<PortRange, Peers> by_ports_;
  std::set<std::string> endpoints_;
};

}  // namespace

Isolation isolation_of(const Object& pod, const std::map<std::string, policy::Policy>& policies) {
  std::optional<Direction> ingress, egress;
  auto add = [&](const std::optional<std::vector<policy::Rule>>& rules,
                 std::optional<Direction>* direction) {
    if (!rules) return;
    if (!*direction) direction->emplace(pod, direction == &ingress);
    for (const policy::Rule& rule : *rules) (*direction)->add(rule, pod.ns());
  };
  for (const auto& [name, policy] : policies) {
    if (!policy::matches(policy.pods, pod)) continue;
    add(policy.ingress, &ingress);
    add(policy.egress, &egress);
  }
  Isolation out;
  if (ingress) out.ingress = ingress->take();
  if (egress) out.egress = egress->take();
  return out;
}

std::optional<Allowed> confinement_of(const Object& pod, const Object& home,
                                      const PoliciesByNamespace& policies) {
  if (!policy::confines_network(home)) return std::nullopt;
  Direction out(pod, false);
  out.add({.pods = {policy::PodSet()}}, pod.ns());
  out.add(policy::dns_opening(), policy::kDnsNamespace);
  for (const auto& [ns, by_name] : policies) {
    if (ns == pod.ns()) continue;
    for (const auto& [name, policy] : by_name) {
      for (const policy::Rule& rule : policy::openings_for(pod, home, policy)) out.add(rule, ns);
    }
  }
  return out.take();
}

}  // namespace kubus::proxy
