// The content of the kernel's tables for NetworkPolicies, and the commands for each change. Pure.
//
// A packet costs a few lookups, however many policies there are: a map from the Pod's address to
// the chain with its rules, then a set for each group of peers. Pods with equal rules share a
// chain, and rules with equal peers a set. The names of both are derived from their content, so
// the rules of a chain never change: another chain takes its place.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/proxy/nft/family.h"
#include "agents/proxy/policy/isolation.h"

namespace kubus::proxy {

// Sorted elements of a set or map, as nftables writes them. Equal pointers mean equal elements.
using SharedElements = std::shared_ptr<const std::vector<std::string>>;
// Sorts the elements and removes duplicates.
SharedElements share(std::vector<std::string> elements);

// The table of one family.
struct PolicyRules {
  struct Set {
    std::string type;  // "ipv4_addr", "ipv4_addr : verdict"
    SharedElements elements;
    std::set<std::string> from = {};  // keys of the AddressSets with these elements, if any
  };
  std::map<std::string, Set> sets;
  std::map<std::string, std::vector<std::string>> chains;  // rules
  ip::Family family = ip::Family::kV4;
};

// A Pod of this node with a network of its own.
struct LocalPod {
  std::string address;  // "" : not reported yet
  Isolation isolation;
  friend bool operator==(const LocalPod&, const LocalPod&) = default;
};

// Returns the family's addresses or endpoints ("10.0.0.1 . tcp . 80") in the AddressSets with these
// keys.
using AddressLookup =
    std::function<SharedElements(const std::set<std::string>& keys, ip::Family family)>;

// The cluster's Ingress controller. A node recognizes the packets of its own haproxy by their user,
// and sends them from its address on the Pods' bridge, by which all nodes recognize them.
struct IngressController {
  uint32_t user = 0;
  std::vector<ip::Range> pods;  // of the cluster, IPv4
};

// The cluster's addresses, of both families.
struct InternalRanges {
  std::vector<ip::Range> pods, services;
};

// What the tables depend on besides policies and Pods.
struct Surroundings {
  std::string bridge;  // the interface behind which the Pods are; may be ""
  // Pods pass the bridge only with their IPv6 addresses in these nft_networks(), to which policies
  // apply; "" : with none.
  std::string ipv6_pods;
  std::string services;  // the IPv4 range of Services, in which the node answers DNS; may be ""
  std::optional<IngressController> ingress;  // absent: its packets count as the node's
  std::optional<ip::Range> node_pods;        // IPv4
};

// `node_range`: the addresses of this node's Pods; "" if unknown.
PolicyRules ruleset_of(ip::Family family, const std::vector<LocalPod>& pods,
                       const std::string& node_range, const AddressLookup& addresses,
                       const std::optional<IngressController>& ingress = {},
                       const InternalRanges& internal = {});

// Returns the commands of one transaction that turns `from` into `to`; "" : they are equal.
std::string changes(const std::string& table, const PolicyRules& from, const PolicyRules& to);
// Reads the elements again that come from `changed` AddressSets. Returns the commands of a
// transaction for them; "" : no changes.
std::string update_addresses(const std::string& table, const std::set<std::string>& changed,
                             const AddressLookup& addresses, PolicyRules* rules);
// Returns the commands that write the whole tables, whatever the kernel has.
std::string whole(const std::string& table, const Surroundings& around,
                  const std::vector<PolicyRules>& families);

}  // namespace kubus::proxy
