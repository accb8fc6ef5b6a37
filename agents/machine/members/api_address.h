// The address of the API that the machine of the store's leader holds. Without a leader another
// member stands in, because visitors may use it too. The kernel removes it within seconds if this
// process dies. Needs root. Loop thread only.
#pragma once

#include <functional>
#include <memory>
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

// Each call asks the neighbours who has the address, and returns whether another machine has
// answered or announced it since the last call.
using AskForHolder = std::function<bool()>;
// Returns null if this machine can't listen to them.
AskForHolder listen_for_holder(const std::string& address);

class ApiAddress {
 public:
  using Lease = std::function<decltype(lease_api_address)>;
  using Listen = std::function<decltype(listen_for_holder)>;
  ApiAddress(bus::Ports ports, Lease lease, Listen listen, std::string address)
      : ports_(ports),
        lease_(std::move(lease)),
        listen_(std::move(listen)),
        address_(std::move(address)) {}
  ~ApiAddress() { release(); }
  ApiAddress(const ApiAddress&) = delete;

  // Takes the address and announces it. Must be repeated every second to keep it.
  void hold();
  // Holds it only while no other machine does. Call it twice a second while no leader is reachable.
  // Members with a higher `rank` wait longer, so that one is first.
  void stand_in(size_t rank);
  void release();

 private:
  void renew();
  void give_up();

  bus::Ports ports_;
  Lease lease_;
  Listen listen_;
  std::string address_;
  AskForHolder ask_;  // while standing in, or waiting to
  size_t unanswered_ = 0;
  std::optional<bus::Instant> renewed_;  // nullopt: not held
  int renewals_ = 0;
};

}  // namespace kubus::machine
