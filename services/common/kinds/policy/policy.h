// What NetworkPolicies say, for the controller that computes address sets and for the
// nodes that enforce the rules. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::policy {

// Pods that a rule refers to. Their addresses are in an AddressSet in the policy's namespace.
struct PodSet {
  selectors::LabelSelector pods;
  std::optional<selectors::LabelSelector> namespaces;  // absent: only the policy's own
  // A named container port, of Pods that have it; "" : all ports.
  std::string port, protocol;

  // Identifies the set in its namespace: the AddressSet's spec.of.
  std::string text() const;
  // The name of the AddressSet.
  std::string name() const;
};

// Returns the name of an AddressSet that continues another: NAME, NAME-1, NAME-2, …
std::string part_name(const std::string& name, size_t part);

struct Port {
  std::string protocol;          // "TCP", "UDP" or "SCTP"
  std::string name;              // of a container port of the selected Pods; "" : by number
  uint16_t first = 0, last = 0;  // 0: all ports
};

struct Rule {
  std::vector<Port> ports;  // empty: all traffic
  bool anyone = false;      // every peer, also outside the cluster
  std::vector<PodSet> pods;
  std::vector<ip::Range> blocks;
};

struct Policy {
  selectors::LabelSelector pods;
  // Absent: the policy doesn't restrict this direction.
  std::optional<std::vector<Rule>> ingress, egress;
  // `kubus compose` writes policies that only separate the networks of a project. They admit all
  // other Pods, which is no decision of the owner, and so they open nothing to confined ones.
  bool of_compose = false;
};

// Named ports of egress rules are part of the rules' PodSets: they belong to the peers.
Result<Policy> read_policy(const Object& policy);

// Appends an egress rule. Its named ports become a rule with the Pods that have them.
void add_egress(Rule rule, std::vector<Rule>* out);

// Returns a name of 20 hexadecimal digits for a text.
std::string name_of(std::string_view text);

bool matches(const selectors::LabelSelector& selector, const Object& object);

}  // namespace kubus::policy
