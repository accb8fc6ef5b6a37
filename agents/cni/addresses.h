// The addresses of a node's Pods. The folder has the files and the lock of the plugin "host-local",
// so each of the two programs can release what the other has reserved, also at the same time.
#pragma once

#include <string>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::cni {

struct AddressOwner {
  std::string sandbox, interface;
};

// Returns the next free address after the last reserved one, so that an address is reused as late
// as possible. Skips the gateway. kUnavailable: all are in use.
Result<ip::Address> reserve_address(const std::string& folder, const ip::Range& subnet,
                                    const AddressOwner& owner);
// Succeeds also if the owner has none.
Status release_addresses(const std::string& folder, const AddressOwner& owner);

}  // namespace kubus::cni
