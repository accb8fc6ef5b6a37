// Sends a source's new snapshots to its standby, so that an undo can still use them after a switch.
// Loop thread only.
#pragma once

#include "agents/kubelet/storage/standbys/standby_edges.h"

namespace kubus::kubelet {

class SnapshotSender {
 public:
  // `record` outlives it.
  SnapshotSender(const StandbyEdges& edges, StandbyDisk& disk, const StandbyRecord& record);

  // Chooses the snapshots for the next send(). Call it before a round, so that none is newer than
  // the standby's copy.
  void choose();
  // Call it after that round has succeeded. A snapshot that fails is chosen a few more times.
  void send(std::function<void()> done);

 private:
  void send_next();
  void offer(size_t index);
  void finish(const Status& status);

  const StandbyEdges& edges_;
  StandbyDisk& disk_;
  const StandbyRecord& record_;
  int64_t not_before_;                   // earlier snapshots differ so much that rounds would wait
  std::map<std::string, int> attempts_;  // that are left, by id
  std::vector<SnapshotOffer> chosen_;    // the last one is being sent
  std::function<void()> done_;
  StandbyDisk::Pin snapshot_, parent_;
  MoveFiles::Work work_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
