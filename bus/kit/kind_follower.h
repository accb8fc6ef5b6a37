// Keeps the registry of a process (Ports::kinds) current with the cluster's custom kinds. Loop
// thread only.
//
// A process needs one if it finds kinds by name or serves all of them. To read the objects on
// events it needs none: an event describes its kind.
#pragma once

#include <functional>
#include <vector>

#include "bus/kit/informer.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kit {

class KindFollower {
 public:
  // Starts at once.
  KindFollower(bus::Ports ports, Client& client);

  // Called after a kind was added, replaced or retired, with its number.
  void on_change(std::function<void(uint16_t)> handler);
  // For synced(), position() and on_progress(). The registry changes before its handlers run.
  Informer& informer() { return informer_; }
  // Calls `done` once the registry has all that was written before this call, or the store has
  // failed to answer. Calls that overlap share requests. For a name that the registry lacks.
  void catch_up(std::function<void()> done);

 private:
  void learn(const Informer::Change& change);
  void ask_for_head();
  void release();

  bus::Ports ports_;
  Client& client_;
  Informer informer_;
  std::vector<std::function<void(uint16_t)>> handlers_;
  std::vector<std::function<void()>> next_, waiting_;  // for the next request, and the present one
  std::optional<Revision> head_;                       // the answer to the present one
  std::unique_ptr<bus::Timer> patience_;
  std::optional<Lifetime> asking_;  // of the request for the head
};

}  // namespace kubus::kit
