// The machine's place in the local network, as the announcer needs it.
#pragma once

#include <set>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::proxy {

class Segment {
 public:
  virtual ~Segment() = default;
  // Makes these the addresses of load balancers that this machine has. Its kernel answers for them.
  // `of_gateways`: those among them whose packets are for haproxy.
  virtual Status hold(const std::set<std::string>& addresses,
                      const std::set<std::string>& of_gateways) = 0;
  // Makes the neighbours send the address's packets to this machine.
  virtual void announce(const std::string& address) = 0;
  // Requests an answer from whoever else has the address.
  virtual void probe(const std::string& address) = 0;
  // Returns the addresses among `held` that other machines claimed since the last call.
  virtual std::set<std::string> take_conflicts(const std::set<std::string>& held) = 0;
  // The networks that this machine is in: "10.77.0.0/24 192.168.1.0/24".
  virtual std::string networks() const = 0;
};

}  // namespace kubus::proxy
