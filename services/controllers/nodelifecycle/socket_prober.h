// Probes machines in two ways, because a firewall may drop either: it begins a TCP connection to
// the kubelet's port, and sends a ping if this process is permitted to.
#pragma once

#include "services/controllers/nodelifecycle/prober.h"

namespace kubus::controllers::nodelifecycle {

class SocketProber : public Prober {
 public:
  std::unique_ptr<Probe> open(const ProbeTarget& target) override;
};

}  // namespace kubus::controllers::nodelifecycle
