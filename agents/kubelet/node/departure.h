// The kubelet's part of moving Pods before a shutdown: announces it in the Node, and waits for the
// controllers while that can be of use. See services/common/kinds/nodes/shutdown.h. Loop thread
// only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "agents/kubelet/node/node_agent.h"
#include "services/common/host/node/stop_request.h"

namespace kubus::kubelet {

class Departure {
 public:
  // `node` and `pods` must outlive it. `on_release` gets a Pod that holds() has kept back.
  Departure(bus::Ports ports, NodeAgent& node, const kit::Informer& pods,
            std::function<void(const Object&)> on_release);

  // Begins or continues the departure; call it several times a second. `seconds`: how long it waits
  // for replacements.
  MoveProgress advance(int64_t seconds);
  void cancel();

  // Whether this version of a Pod must be kept from the workers for now. A Pod that is deleted
  // during the move keeps serving until the other nodes have dropped its endpoints.
  bool holds(const kit::Informer::Change& change);
  // Whether the kubelet should stay a moment after all containers have stopped, to finish the
  // deletion of moved Pods. Otherwise they are Terminating until the next boot.
  bool awaits_deletions();

 private:
  enum class Phase : uint8_t { kIdle, kAsking, kMoving, kDraining, kDone, kWithoutControllers };

  Phase next_phase(int64_t seconds) const;
  void enter(Phase phase);
  void release(ObjectKey key);

  bus::Ports ports_;
  NodeAgent& node_;
  const kit::Informer& pods_;
  std::function<void(const Object&)> on_release_;
  Phase phase_ = Phase::kIdle;
  bus::Instant began_, entered_, renew_at_;
  std::optional<bus::Instant> stopped_;  // the first call of awaits_deletions()
  std::map<ObjectKey, std::unique_ptr<bus::Timer>> held_;
};

}  // namespace kubus::kubelet
