// Keeps the node's pool mounted and its quotas enforced. Reports the state of the pool to the Node,
// and the risks of its volumes to their keeper. Needs no control plane. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agents/kubelet/node/node_agent.h"
#include "agents/kubelet/volumes/volume_keeper.h"
#include "services/common/kinds/storage/pool_room.h"

namespace kubus::kubelet {

class PoolWatch {
 public:
  struct Edges {
    NodeAgent& node;
    VolumeKeeper& volumes;
    std::function<void()> on_usable;  // the pool has become usable
  };
  PoolWatch(bus::Ports ports, Edges edges, std::string state_dir);

 private:
  struct Measured {
    std::string directory;
    int64_t capacity = 0;
    storage::PooledUse use;
    // When the files were last counted, and the size of the extents then.
    bus::Instant counted_at;
    int64_t counted_extent_bytes = 0;

    void update(bus::Instant now);
  };
  void check();
  void on_report(const PoolReport& report);
  void measure_volumes();

  bus::Ports ports_;
  Edges edges_;
  std::string state_dir_;
  std::map<std::string, Measured> measured_;  // by the name of the volume
  bool usable_ = false, has_warned_ = false, measuring_ = false;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
