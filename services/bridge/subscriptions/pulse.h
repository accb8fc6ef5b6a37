// Tests the path of an alert: this process renews a Lease in the store, the controllers copy the
// time to another Lease, and that event arrives here. Loop thread only.
#pragma once

#include <functional>
#include <vector>

#include "bus/kit/informer.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::bridge {

class Pulse {
 public:
  Pulse(bus::Ports ports, kit::Client& client);
  Pulse(const Pulse&) = delete;

  // Calls `done` once, within ten seconds. Calls that overlap share one write.
  void send(const kit::Fence& fence, std::function<void(Status)> done);

 private:
  void end(const Status& status);

  bus::Ports ports_;
  kit::Client& client_;
  kit::Informer echoes_;
  std::string sent_;  // the renewTime whose echo is awaited
  std::vector<std::function<void(Status)>> waiting_;
  std::unique_ptr<bus::Timer> timeout_;
  Lifetime lifetime_;
};

}  // namespace kubus::bridge
