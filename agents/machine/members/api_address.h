// The address of the API that the machine of the store's leader holds. The kernel removes it within
// seconds if this process dies. Needs root. Loop thread only.
#pragma once

#include <optional>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

// kBadRequest unless it is an IPv4 address in an Ethernet network of this machine, and none of the
// machine's own.
Status check_api_address(const std::string& address);

class ApiAddress {
 public:
  ApiAddress(bus::Ports ports, std::string address) : ports_(ports), address_(std::move(address)) {}
  ~ApiAddress() { release(); }
  ApiAddress(const ApiAddress&) = delete;

  // Takes the address and announces it. Must be repeated every second to keep it.
  void hold();
  void release();

 private:
  bus::Ports ports_;
  std::string address_;
  std::optional<bus::Instant> renewed_;  // nullopt: not held
  int renewals_ = 0;
};

}  // namespace kubus::machine
