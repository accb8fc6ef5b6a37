// Keeps the bus servers in the credentials of a machine that has joined equal to the machines of
// its control plane. Loop thread only.
#pragma once

#include <memory>

#include "agents/machine/session/session.h"
#include "agents/machine/state/control_plane.h"

namespace kubus::machine {

class ServerKeeper {
 public:
  explicit ServerKeeper(Session& session);
  ServerKeeper(const ServerKeeper&) = delete;

 private:
  void on_list(const bus::Message& message);

  Layout layout_;
  MachineList known_;
  std::unique_ptr<bus::Subscription> lists_;
};

}  // namespace kubus::machine
