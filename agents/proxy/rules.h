// What a Service needs on a node, for every dataplane. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/object.h"
#include "services/common/host/node/pod_network/dns_ports.h"

namespace kubus::proxy {

struct Endpoint {
  std::string address;
  int port = 0;
  friend auto operator<=>(const Endpoint&, const Endpoint&) = default;
};

// One way to reach a port of a Service. Lists of endpoints are sorted.
struct Frontend {
  std::string address;  // "": every address of the node, for a NodePort
  std::string
      protocol;  // "tcp", "udp" or "sctp"; "": all protocols and ports, and each `port` is 0
  int port = 0;
  std::vector<Endpoint> endpoints;
  // Policy Local: the endpoints for clients outside the cluster, which keep their address. Then
  // `endpoints` is for Pods and the node itself.
  std::optional<std::vector<Endpoint>> outside;
  bool served_elsewhere = false;  // without endpoints: other nodes have some
  bool hides_pods = false;        // endpoints see the node's address instead of a Pod's
  int affinity = 0;  // seconds for which an idle client keeps its endpoint; 0: no affinity
  std::vector<std::string> sources;  // disjoint ranges of the clients that may use it; empty: all
  ip::Family family = ip::Family::kV4;  // of all these addresses
  // Ready endpoints that hints don't prefer here. They serve if all of `endpoints` are dead.
  std::vector<Endpoint> distant = {};
  friend bool operator==(const Frontend&, const Frontend&) = default;
};

// What load balancers learn about a Service with policy Local.
struct HealthCheck {
  int port = 0;  // 0: there are no health checks
  size_t local_endpoints = 0;
  friend bool operator==(const HealthCheck&, const HealthCheck&) = default;
};

struct ServiceRules {
  std::vector<Frontend> frontends;  // none without a cluster IP
  HealthCheck health;
};

// Where the proxy runs. Policies and hints of endpoints refer to it.
struct Place {
  std::string node, zone;
  bool dual_stack = false;  // otherwise IPv6 addresses get no frontends
  // Where the node's DNS agent serves the Service kube-dns, while that has no endpoints.
  int dns_port = pod_network::kDnsPort;
  // The ranges of ClusterIPs and Pods. An external address there would take others' traffic.
  std::vector<ip::Range> internal = {};
};

// `slices`: all slices of the Service. `own`: addresses of this node, on which it gets the ports
// that its status grants there.
ServiceRules rules_of(const Object& service, const std::vector<Object>& slices, const Place& here,
                      const std::vector<std::string>& own = {});

// A hash that is the same in all versions and on all machines.
uint64_t stable_hash(std::string_view text, uint64_t seed = 14695981039346656037ull);

}  // namespace kubus::proxy
