// What the parts of a StandbyAgent see of their kubelet. All of it outlives them.
#pragma once

#include "agents/kubelet/storage/moves/mover.h"
#include "agents/kubelet/storage/snapshots/snapshot_keeper.h"
#include "agents/kubelet/storage/standbys/leases/lease_edge.h"
#include "agents/kubelet/storage/standbys/standby_disk.h"

namespace kubus::kubelet {

struct FencedSandbox {
  std::string id;
  std::string obstacle = {};  // why no fence can hold it
};

struct StandbyEdges {
  bus::Ports ports;
  std::string node;
  kit::Client& client;
  const kit::Informer& volumes;  // of this node
  MoveFiles& files;
  VolumeMover& mover;
  SnapshotKeeper& snapshots;
  // Returns the ids of the containers that run with the record's volumes.
  std::function<std::set<std::string>(const StandbyRecord&)> containers_of;
  std::function<void(const std::string& container)> kill;
  std::function<bool(std::string_view ns, const std::string& claim)> is_restored;
  std::function<void()> wake_pods;
  LeaseEdge* leases = nullptr;            // null: the node holds no leases
  stream::StreamHost* streams = nullptr;  // null: `files` needs no tickets
  // Returns the sandboxes in which containers may run with the record's volumes, once all are
  // known.
  std::function<bool()> knows_sandboxes;
  std::function<std::vector<FencedSandbox>(const StandbyRecord&)> sandboxes_of;
  std::function<bool(std::string_view ns)> is_confined;
  // Returns whether a container may run with the record's volumes, now or later.
  std::function<bool(const StandbyRecord&)> may_be_used;
};

}  // namespace kubus::kubelet
