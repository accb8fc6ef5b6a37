// Lists of a node's Pods with their addresses, which its agents pass to each other in files: they
// are needed before the bus answers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/ip.h"

namespace kubus::pod_network {

struct AddressedPod {
  std::vector<ip::Address> addresses;  // IPv4 first
  bool selected = false;               // by a NetworkPolicy
  bool confined = false;               // by the rule `network` of its namespace
  friend bool operator==(const AddressedPod&, const AddressedPod&) = default;
};
using AddressedPods = std::map<std::string, AddressedPod, std::less<>>;  // by uid

// In the kubelet's state directory: the Pods whose containers have started. kubus-cni gives these
// addresses to no other Pod, and the proxy trusts them more than the status of a Pod.
inline constexpr const char* kPodAddressesFile = "/addresses.json";
// In the proxy's state directory: the copy of its rules, as a kept file. Empty: there are none.
inline constexpr const char* kKeptPoliciesFile = "/policy.nft";
inline constexpr uintmax_t kMaxKeptPoliciesBytes = 256 << 20;

// Returns the file in which the proxy lists the Pods that the kernel's rules of NetworkPolicies
// know. The list is empty without policies. Like the rules, the file ends with a boot.
std::string enforced_pods_file(const std::string& cluster_id);
// Returns the file in which it lists the addresses of fenced Pods, which no new Pod may get.
std::string fenced_pods_file(const std::string& cluster_id);

// Returns one line of JSON.
std::string encode_addressed_pods(const AddressedPods& pods);
// nullopt: the text is no such list. Malformed addresses are left out.
std::optional<AddressedPods> decode_addressed_pods(std::string_view text);

}  // namespace kubus::pod_network
