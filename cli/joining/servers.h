// Keeps the bus servers in the credentials of a machine that has joined equal to the machines of
// its control plane. Loop thread only.
#pragma once

#include <functional>
#include <memory>

#include "cli/cluster/control_plane.h"
#include "cli/session.h"

namespace kubus::cli {

class ServerKeeper {
 public:
  // Calls `on_written` after a change: the agents read their credentials only when they start.
  ServerKeeper(Session& session, std::function<void()> on_written);
  ServerKeeper(const ServerKeeper&) = delete;

 private:
  void on_list(const bus::Message& message);

  Layout layout_;
  std::function<void()> on_written_;
  MachineList known_;
  std::unique_ptr<bus::Subscription> lists_;
};

}  // namespace kubus::cli
