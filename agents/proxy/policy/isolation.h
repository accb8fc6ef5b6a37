// What the policies of a namespace allow to and from one of its Pods. Pure.
//
// Equal permissions give equal values, however many policies they are spread over, so the rules of
// a Pod depend on what is allowed and not on the number of policies.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/object.h"
#include "services/common/kinds/policy/policy.h"

namespace kubus::proxy {

struct PortRange {
  std::string protocol;          // "tcp", "udp", "sctp"; "" : all traffic
  uint16_t first = 0, last = 0;  // 0: all ports
  friend auto operator<=>(const PortRange&, const PortRange&) = default;
};

struct Peers {
  bool anyone = false;         // then the rest is empty
  std::set<std::string> sets;  // keys of AddressSets: NAMESPACE/NAME
  std::vector<ip::Range> blocks;
  bool ingress_controller = false;  // the haproxy of any node; for incoming connections only
  friend auto operator<=>(const Peers&, const Peers&) = default;
};

struct Allowed {
  std::map<Peers, std::vector<PortRange>> by_peers;
  std::set<std::string> endpoints;  // keys of AddressSets with ports
  friend bool operator==(const Allowed&, const Allowed&) = default;
};

// Absent: the direction isn't restricted.
struct Isolation {
  std::optional<Allowed> ingress, egress;
  // The Pods that a confined Pod may connect to. Its `egress` must allow the connection, too.
  std::optional<Allowed> confined = {};
  friend bool operator==(const Isolation&, const Isolation&) = default;
  bool is_selected() const { return ingress || egress; }
};

// `policies`: those of the Pod's namespace.
Isolation isolation_of(const Object& pod, const std::map<std::string, policy::Policy>& policies);

using PoliciesByNamespace = std::map<std::string, std::map<std::string, policy::Policy>>;

// Returns Isolation::confined. `home`: the Pod's Namespace; may be empty.
std::optional<Allowed> confinement_of(const Object& pod, const Object& home,
                                      const PoliciesByNamespace& policies);

}  // namespace kubus::proxy
