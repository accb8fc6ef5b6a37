// Keeps the node's pool mounted, its quotas enforced and a part of it unallocated. Reports the
// state of the pool to the Node, and the risks of its volumes to their keeper. Needs no control
// plane. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agents/kubelet/node/confined_namespaces.h"
#include "agents/kubelet/node/node_agent.h"
#include "agents/kubelet/storage/snapshots/snapshot_keeper.h"
#include "agents/kubelet/volumes/volume_keeper.h"
#include "services/common/kinds/storage/pool_room.h"

namespace kubus::kubelet {

class PoolWatch {
 public:
  struct Edges {
    NodeAgent& node;
    VolumeKeeper& volumes;
    const SnapshotKeeper* snapshots;  // may be null
    std::function<void()> on_usable;  // the pool has become usable
    IsConfined is_confined;
  };
  PoolWatch(bus::Ports ports, Edges edges, std::string state_dir);
  bool lacks_room_for_metadata() const { return kubelet::lacks_room_for_metadata(chunks_); }

 private:
  struct Measured {
    std::string directory, ns, claim;
    int64_t capacity = 0;
    bool is_bound = false;
    storage::PooledUse use;
    // When the files were last counted, and the size of the extents then.
    bus::Instant counted_at;
    int64_t counted_extent_bytes = 0;

    void update(bus::Instant now);
  };
  using MeasuredVolumes = std::map<std::string, Measured>;  // by the name of the volume

  void check();
  void on_report(PoolReport report);
  void add_shortage(PoolReport* report) const;
  void drop_kept_surplus(int64_t pool_bytes);
  void measure_volumes();
  static void set_quotas(const pool::PoolLayout& pool, const MeasuredVolumes& volumes);
  void compact();

  bus::Ports ports_;
  Edges edges_;
  std::string state_dir_;
  MeasuredVolumes measured_;
  bool usable_ = false, measuring_ = false, compacting_ = false;
  bus::Instant await_survey_until_ = ports_.clock.now() + std::chrono::seconds(10);
  bus::Instant compact_at_;
  btrfs::Chunks chunks_, compacted_in_vain_;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
