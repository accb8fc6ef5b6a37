// Which flows the rules no longer describe. The kernel rewrites all packets of a flow like its
// first one, also after the endpoint is gone or the Service got its first one. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "agents/proxy/rules.h"

namespace kubus::proxy {

struct SocketAddress {
  ip::Address address;
  uint16_t port = 0;  // in the host's byte order
  friend auto operator<=>(const SocketAddress&, const SocketAddress&) = default;
};

// Where clients reach the frontend. A NodePort has the address 0 of its family.
SocketAddress place_of(const Frontend& frontend);

struct Flow {
  SocketAddress sent_to;    // by the client
  SocketAddress served_by;  // the same if no rule rewrote it
};

class StaleFlows {
 public:
  // `frontends`: those of one protocol whose flows are checked, as they are now. `own`: the node's
  // addresses, which NodePorts have.
  StaleFlows(const std::vector<Frontend>& frontends, std::set<ip::Address> own);
  bool contains(const Flow& flow) const;

 private:
  std::map<SocketAddress, std::set<SocketAddress>> endpoints_;  // by place_of()
  std::set<ip::Address> own_;
};

// Returns those of a Service's UDP frontends that can have stale flows after a change from `before`
// to `now`: they lost an endpoint, or had none. A new one can have those of an earlier proxy.
std::vector<Frontend> with_stale_flows(const std::vector<Frontend>& before,
                                       const std::vector<Frontend>& now);

}  // namespace kubus::proxy
