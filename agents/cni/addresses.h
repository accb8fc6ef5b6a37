// The addresses of a node's Pods. The folder has the files and the lock of the plugin "host-local",
// so each of the two programs can release what the other has reserved, also at the same time.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"
#include "services/common/host/node/pod_network/pod_addresses.h"

namespace kubus::cni {

struct AddressOwner {
  std::string sandbox, interface;
  std::string pod = {};  // its uid
};

// Returns an address in each subnet. It is the one that `recorded` has for the owner's Pod, if that
// is free. Otherwise it is the next one after the last reserved address, so that an address is
// reused as late as possible. That skips the gateway and all recorded addresses.
// kUnavailable: all are in use; then the owner has none.
Result<std::vector<ip::Address>> reserve_addresses(const std::string& folder,
                                                   const std::vector<ip::Range>& subnets,
                                                   const AddressOwner& owner,
                                                   const pod_network::AddressedPods& recorded);
// Succeeds also if the owner has none.
Status release_addresses(const std::string& folder, const AddressOwner& owner);
// Releases all addresses, whatever a power cut has left of their files, if `unused` returns true.
// Nobody reserves one meanwhile.
Status release_all_addresses(const std::string& folder, const std::function<bool()>& unused);

}  // namespace kubus::cni
