// Which Pod of this node has which address, and so which rules apply to the address. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agents/proxy/policy/ruleset.h"
#include "services/common/host/node/pod_network/pod_addresses.h"

namespace kubus::proxy {

// A Pod as the store has it.
struct StoredPod {
  std::string uid;
  std::vector<ip::Address> addresses = {};  // empty: not reported yet
  Isolation isolation = {};
  bool terminating = false;
  friend bool operator==(const StoredPod&, const StoredPod&) = default;
};
using StoredPods = std::map<std::string, StoredPod>;  // by "namespace/name"

// The store can be wrong: a restore brings back former addresses and drops Pods that still run, as
// a forced deletion does. So the kubelet's record comes first, and a Pod that is only in that
// record is closed. Without `has_policies`, that holds only for Pods that rules have restricted.
class AddressHolders {
 public:
  AddressHolders(const StoredPods& stored, const pod_network::AddressedPods& recorded,
                 bool has_policies);

  std::vector<LocalPod> pods(ip::Family family) const;
  pod_network::AddressedPods by_uid() const;

 private:
  std::map<ip::Address, StoredPod> holders_;
  std::vector<LocalPod> starting_;  // Pods without an address
};

}  // namespace kubus::proxy
