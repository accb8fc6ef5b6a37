// Services of type LoadBalancer that are served on the addresses of nodes. The cloud controller
// marks such a Service with a condition, each proxy reports whether its node can serve it, and the
// controller lists these nodes in the status. The entries have the ipMode Proxy, for which proxies
// write no rules, except the node that has the address. Pure.
#pragma once

#include <compare>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::balancing {

// The type of the condition. Its message says why nodes don't serve the Service.
inline constexpr std::string_view kCondition = "kubus.io/NodeAddresses";

struct Port {
  int number = 0;
  std::string protocol;  // "TCP", "UDP" or "SCTP"
  std::string text() const { return std::to_string(number) + "/" + protocol; }
  friend auto operator<=>(const Port&, const Port&) = default;
};

// These three return false for an empty Object.
bool is_balancer(const Object& service);
bool has_condition(const Object& service);
inline bool is_relevant(const Object& service) {
  return is_balancer(service) || has_condition(service);
}

std::vector<Port> ports_of(const Object& service);
// Whether the Service has loadBalancerSourceRanges.
bool restricts_clients(const Object& service);
// Returns the key of the Service in a node's report. It changes with all that the report depends
// on.
std::string request_of(const Object& service);
// Whether the status grants the port to the Service at that address. "": at any address.
bool is_granted(const Object& service, const Port& port, std::string_view address = "");

// Returns the InternalIPs of a Node in their usual spelling; none for an empty Object.
std::vector<std::string> addresses_of(const Object& node);

}  // namespace kubus::balancing
