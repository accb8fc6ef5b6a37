// Reads the catalog of a node's pool with all sizes and holders, for `kubus volume pool`. Loop
// thread only.
#pragma once

#include <boost/json/array.hpp>

#include "agents/kubelet/storage/standbys/standby_agent.h"

namespace kubus::kubelet {

class PoolListing {
 public:
  struct Edges {
    const kit::Informer& volumes;  // of this node
    const SnapshotKeeper& snapshots;
    const StandbyAgent& standbys;
  };
  PoolListing(bus::Ports ports, Edges edges, std::shared_ptr<Subvolumes> subvolumes,
              const std::string& state_dir)
      : ports_(ports), edges_(edges), subvolumes_(std::move(subvolumes)), pool_(state_dir) {}

  void read(std::function<void(const Result<Catalog>&)> done);
  // Returns it as the field `subvolumes` of the table Usage.
  boost::json::array value_of(const Catalog& catalog) const;

 private:
  std::vector<Holder> holders_of(const Subvolume& subvolume) const;

  bus::Ports ports_;
  Edges edges_;
  std::shared_ptr<Subvolumes> subvolumes_;
  pool::PoolLayout pool_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
