// The Pods that a failover has deleted or an operator replaces, and that may still run. Pure.
//
// The switch creates an AddressSet for each, which outlasts the move and the Pod's namespace. For
// an operator's Pod, the controller `nodelifecycle` creates it.
// Proxies reject all packets to its addresses, and kubus-cni gives them to no other Pod. The
// controller `fencedpods` deletes the set.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/object.h"

namespace kubus::policy {

// It can't be deleted, and its lane is quiet because it usually has no NetworkPolicies.
inline constexpr const char* kFencedNamespace = "kube-public";

struct FencedPod {
  std::string uid, node;
  std::string standby;          // the uid of the VolumeStandby
  bool is_of_operator = false;  // then it is fenced only while its node is unreachable
  std::vector<ip::Address> addresses;
};

// Returns the AddressSet. Without a standby, it is that of an operator's Pod.
boost::json::object new_fenced_set(const Object& pod, std::string_view standby,
                                   const boost::json::array& addresses);
// Returns nullopt for any other AddressSet. Leaves malformed addresses out.
std::optional<FencedPod> read_fenced_set(const Object& set);

}  // namespace kubus::policy
