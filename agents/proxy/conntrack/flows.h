// The kernel's connection tracking, through netlink.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "agents/proxy/rules.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/result.h"

namespace kubus::proxy {

// Removes the UDP flows of these frontends that go elsewhere than to their endpoints. The next
// packet of such a client follows the rules. Returns the number of removed flows. Frontends must
// have one protocol; for TCP only unanswered attempts to connect are removed.
Result<int> end_stale_flows(const std::vector<Frontend>& frontends);

// Resets the TCP connections to these Pods, also if their clients only wait. See resets.h.
Status reset_clients_of(const std::set<ip::Address>& servers);

// Resets the TCP connections whose server doesn't answer for five seconds. See resets.h. Loop
// thread only.
class ConnectionCheck {
 public:
  explicit ConnectionCheck(bus::Ports ports) : ports_(ports) {}
  ConnectionCheck(const ConnectionCheck&) = delete;

  // Begins a check of the connections to the Pods of these machines.
  void begin(const std::set<ip::Range>& machines);

 private:
  void next_round();

  bus::Ports ports_;
  std::map<ip::Range, int> asked_;  // how often, by machine
  bool running_ = false;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::proxy
