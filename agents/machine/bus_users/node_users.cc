#include "agents/machine/bus_users/node_users.h"

namespace kubus::machine {
namespace {

std::vector<bus::LaneId> ingress_lanes() {
  constexpr const char* kIngresses = "networking.k8s.io";
  constexpr const char* kGateways = "gateway.networking.k8s.io";
  return {{.group = "", .resource = "services"},
          {.group = "discovery.k8s.io", .resource = "endpointslices"},
          {.group = kIngresses, .resource = "ingresses"},
          {.group = kIngresses, .resource = "ingressclasses"},
          {.group = kGateways, .resource = "gatewayclasses"},
          {.group = kGateways, .resource = "gateways"},
          {.group = kGateways, .resource = "httproutes"},
          {.group = kGateways, .resource = "referencegrants"},
          {.group = "", .resource = "namespaces"},
          {.group = "coordination.k8s.io", .resource = "leases", .ns = "kube-system"},
          {.group = "", .resource = "secrets"}};  // events without content
}

}  // namespace

std::vector<bus::BusUser> node_users(const std::string& node, bool ingress) {
  std::vector<bus::LaneId> lanes = {{.group = "", .resource = "services"},
                                    {.group = "discovery.k8s.io", .resource = "endpointslices"}};
  std::vector<bus::BusUser> out = {
      {.actor = "kubelet:" + node,
       .role = bus::Role::kKubelet,
       .node = node,
       .follows_machines = true},
      {.actor = "dns:" + node, .role = bus::Role::kReader, .lanes = lanes}};
  out.push_back({.actor = "images:" + node,
                 .role = bus::Role::kReader,
                 .lanes = {{.group = "kubus.io", .resource = "images"}}});
  // The proxy enforces NetworkPolicies, too.
  std::vector<bus::LaneId> proxied = lanes;
  proxied.push_back({.group = "networking.k8s.io", .resource = "networkpolicies"});
  proxied.push_back({.group = "kubus.io", .resource = "addresssets"});
  proxied.push_back({.node = node});
  // And it holds the addresses of load balancers.
  proxied.push_back({.group = "kubus.io", .resource = "loadbalanceraddresses"});
  out.push_back({.actor = "proxy:" + node,
                 .role = bus::Role::kReader,
                 .node = node,
                 .lanes = std::move(proxied)});
  out.push_back({.actor = "network:" + node,
                 .role = bus::Role::kReader,
                 .lanes = {{.group = "", .resource = "nodes"}}});
  if (!ingress) return out;
  out.push_back({.actor = "ingress:" + node, .role = bus::Role::kReader, .lanes = ingress_lanes()});
  return out;
}

}  // namespace kubus::machine
