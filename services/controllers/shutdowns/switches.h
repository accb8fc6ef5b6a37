// Switches the claims with an automatic failover to their standbys before their machine stops. Each
// gets one VolumeMove in a shutdown. Loop thread only.
#pragma once

#include "bus/kit/reconciler.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::shutdowns {

class Switches {
 public:
  // Adds its informers to the reconciler of nodes, and wakes the nodes of changed moves.
  Switches(Shared& shared, kit::Reconciler& reconciler);
  Switches(const Switches&) = delete;

  // Creates moves while the node's kubelet waits, and cancels them when it no longer does. Returns
  // whether one is under way.
  bool advance(kit::Pass& pass, const Object& node) const;

 private:
  bool is_in_service(std::string_view node) const;
  bool follow(kit::Pass& pass, const Object& move, const Object& node) const;

  Informers& informers_;
  kit::Informer &moves_, &standbys_;
};

}  // namespace kubus::controllers::shutdowns
