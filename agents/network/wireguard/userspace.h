// wireguard-go, for kernels without the module. Its process outlives the agent, and its interface
// outlives the process: packets are then dropped, and take no other route. Needs root.
#pragma once

#include <sys/types.h>

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::network {

class WireguardGo {
 public:
  explicit WireguardGo(std::string device) : device_(std::move(device)) {}

  // Creates the interface, without a process.
  Status create_interface() const;
  // Starts the process unless one answers, and replaces one that hangs. Returns whether it did.
  Result<bool> ensure();
  // Ends the process, if there is one.
  void stop();

 private:
  std::string socket_path() const;
  bool answers() const;
  Status start();

  std::string device_;
  pid_t child_ = 0;  // that this object has started and not yet reaped
};

}  // namespace kubus::network
