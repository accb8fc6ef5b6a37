#include "services/common/kinds/policy/connection.h"

#include <algorithm>
#include <map>

#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/confined.h"

namespace kubus::policy {
namespace {

using Labels = std::map<std::string_view, std::string_view>;

bool selects(const selectors::LabelSelector& selector, const Labels& labels) {
  return selector.matches([&](std::string_view key) -> std::optional<std::string_view> {
    auto found = labels.find(key);
    if (found == labels.end()) return std::nullopt;
    return found->second;
  });
}

bool rule_admits(const Rule& rule, const Connection& c, bool ingress,
                 const FindNamespace& find_namespace) {
  const End &own = ingress ? c.to : c.from, &peer = ingress ? c.from : c.to;
  auto is_named = [&](const std::string& name) {
    return c.to.pod && pods::named_port(c.to.pod, name, c.protocol) == c.port;
  };
  auto has_port = [&](const Port& port) {
    if (port.protocol != c.protocol) return false;
    if (!port.name.empty()) return is_named(port.name);
    return c.port == 0 || port.first == 0 || (port.first <= c.port && c.port <= port.last);
  };
  auto has_pod = [&](const PodSet& set) {
    if (peer.ingress_controller) return has_ingress_controller(set, own.pod.ns());
    if (!peer.pod || !matches(set.pods, peer.pod)) return false;
    if (!set.port.empty() && !is_named(set.port)) return false;
    if (!set.namespaces) return peer.pod.ns() == own.pod.ns();
    Object home = find_namespace(peer.pod.ns());
    return home && matches(*set.namespaces, home);
  };
  auto address = ip::parse_address(peer.address);
  auto has_address = [&](const ip::Range& block) { return !address || block.contains(*address); };
  return (rule.ports.empty() || std::ranges::any_of(rule.ports, has_port)) &&
         (rule.anyone || std::ranges::any_of(rule.pods, has_pod) ||
          std::ranges::any_of(rule.blocks, has_address));
}

}  // namespace

bool has_ingress_controller(const PodSet& set, std::string_view ns) {
  constexpr std::string_view kName = "app.kubernetes.io/name", kNginx = "ingress-nginx";
  auto has = [&](std::string_view home, Labels of_namespace, const Labels& of_pod) {
    of_namespace["kubernetes.io/metadata.name"] = home;
    return (set.namespaces ? selects(*set.namespaces, of_namespace) : ns == home) &&
           selects(set.pods, of_pod);
  };
  Labels nginx{{kName, kNginx}, {"app.kubernetes.io/instance", kNginx}}, nginx_pod = nginx;
  nginx_pod["app.kubernetes.io/component"] = "controller";
  nginx["name"] = kNginx;  // as Helm labels a namespace that it creates
  return has("kube-system", {}, {{kName, "kubus-ingress"}}) || has(kNginx, nginx, nginx_pod);
}

std::vector<Policy> read_policies(const std::vector<Object>& objects) {
  std::vector<Policy> out;
  for (const Object& object : objects) {
    if (auto read = read_policy(object)) out.push_back(*std::move(read));
  }
  return out;
}

bool admits(const std::vector<Policy>& policies, const Connection& connection, bool ingress,
            const FindNamespace& find_namespace) {
  const Object& pod = ingress ? connection.to.pod : connection.from.pod;
  if (!pod || !pods::has_own_network(pod)) return true;
  bool isolated = false;
  for (const Policy& policy : policies) {
    const auto& rules = ingress ? policy.ingress : policy.egress;
    if (!rules || !matches(policy.pods, pod)) continue;
    isolated = true;
    for (const Rule& rule : *rules) {
      if (rule_admits(rule, connection, ingress, find_namespace)) return true;
    }
  }
  return !isolated;
}

bool passes_confinement(const std::vector<Policy>& policies, const Connection& connection,
                        const FindNamespace& find_namespace) {
  const Object &from = connection.from.pod, &to = connection.to.pod;
  if (!from || !to || from.ns() == to.ns() || !pods::has_own_network(from) ||
      !pods::has_own_network(to) || !confines_network(find_namespace(from.ns())))
    return true;
  if (to.ns() == kDnsNamespace && connection.port == dns_opening().ports.front().first) return true;
  return std::ranges::any_of(policies, [&](const Policy& policy) {
    return policy.ingress && !policy.of_compose && matches(policy.pods, to) &&
           admits({policy}, connection, true, find_namespace);
  });
}

}  // namespace kubus::policy
