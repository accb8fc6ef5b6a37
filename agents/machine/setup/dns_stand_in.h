// Keeps the Pods' name lookups working while this machine's components restart.
#pragma once

#include <memory>
#include <string>

#include "agents/machine/state/layout.h"
#include "services/common/host/os/child_process.h"

namespace kubus::machine {

// A second DNS agent, which answers on the sockets of the running one until the next agent has
// them. It also ends with this object, and with this process.
class DnsStandIn {
 public:
  // Blocks until it answers. If no agent answers now, or its sockets can't be copied, there is no
  // stand-in: that is no reason to refuse a restart.
  explicit DnsStandIn(const Layout& layout);
  ~DnsStandIn();
  DnsStandIn(const DnsStandIn&) = delete;

  // Blocks until the next agent answers, for up to 20 seconds.
  void await_successor();

 private:
  std::string file_;
  std::unique_ptr<ChildProcess> process_;
};

}  // namespace kubus::machine
