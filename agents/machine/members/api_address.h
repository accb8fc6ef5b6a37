// The address of the API that the machine of the store's leader holds. The kernel removes it within
// seconds if this process dies. Needs root. Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

// kBadRequest unless it is an IPv4 address in an Ethernet network of this machine, and none of the
// machine's own.
Status check_api_address(const std::string& address);

// Gives this machine the address for that time, and announces it to the neighbours. 0 removes it.
Status lease_api_address(const std::string& address, uint32_t seconds);

class ApiAddress {
 public:
  using Lease = std::function<decltype(lease_api_address)>;
  ApiAddress(bus::Ports ports, Lease lease, std::string address)
      : ports_(ports), lease_(std::move(lease)), address_(std::move(address)) {}
  ~ApiAddress() { release(); }
  ApiAddress(const ApiAddress&) = delete;

  // Takes the address and announces it. Must be repeated every second to keep it.
  void hold();
  void release();

 private:
  bus::Ports ports_;
  Lease lease_;
  std::string address_;
  std::optional<bus::Instant> renewed_;  // nullopt: not held
  int renewals_ = 0;
};

}  // namespace kubus::machine
