// Writes the cluster's Users and NodeCredentials to files, from which the bus servers are
// configured, and what its Queues, volumes, Subscriptions and load balancers need. Loop thread
// only.
#pragma once

#include <functional>
#include <memory>

#include "agents/machine/bus_users/ticket_holders.h"
#include "agents/machine/state/known_users.h"
#include "bus/kit/informer.h"
#include "bus/ports/ports.h"

namespace kubus::machine {

class UserKeeper {
 public:
  // Calls `on_written` once at the start and after each change: the bus server must reload.
  UserKeeper(bus::Ports ports, kit::Client& client, Disk& disk, Layout layout,
             std::function<void()> on_written);

  // For the end of the process: lists the machines with tickets, so that the next start of the bus
  // server accepts their keys at once.
  void hand_over();

 private:
  void on_progress();
  void on_node(const kit::Informer::Change& change);
  void on_nodes_changed();
  void write();
  Result<bool> update_nodes();
  Result<bool> update_needs();

  bus::Ports ports_;
  Disk& disk_;
  Layout layout_;
  std::function<void()> on_written_;
  kit::Informer users_, nodes_, queues_, classes_, volumes_, subscriptions_, services_;
  TicketHolders tickets_;
  std::unique_ptr<bus::Timer> soon_;
  bool started_ = false, nodes_changed_ = true;
};

}  // namespace kubus::machine
