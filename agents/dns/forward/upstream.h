// Other DNS servers as a port. Adapters: net/ (sockets), and one for tests.
#pragma once

#include <functional>
#include <string>

#include "bus/ports/clock.h"
#include "schemas/lib/base/result.h"

namespace kubus::dns {

class Upstream {
 public:
  virtual ~Upstream() = default;

  struct Exchange {
    std::string server;   // an IP address, or IPV4:PORT
    std::string message;  // begins with the id, which the answer repeats
    bool by_tcp = false;
    bus::Duration timeout{};
  };
  // Sends the message and calls `done` once, later, with the answer. Messages from elsewhere and
  // with another id are ignored.
  virtual void ask(Exchange exchange, std::function<void(Result<std::string>)> done) = 0;

  // Returns the addresses of the servers to ask, in order of preference.
  virtual std::vector<std::string> servers() = 0;
};

}  // namespace kubus::dns
