// A node's part in VolumeMoves, as their source and as their target. Loop thread only.
#pragma once

#include "agents/kubelet/moves/marks.h"
#include "bus/kit/reconciler.h"

namespace kubus::kubelet {

class VolumeMover {
 public:
  using Uses = std::function<bool(std::string_view ns, const moves::Volume&)>;
  struct Edges {
    kit::Client& client;
    MoveFiles& files;
    Uses pod_uses, backup_uses;  // true if in doubt
    std::function<void()> wake_pods;
  };
  VolumeMover(bus::Ports ports, Edges edges, const std::string& node);
  ~VolumeMover();

  MoveMarks& marks() { return marks_; }

 private:
  class Run;

  void on_move(const kit::Informer::Change& change);
  void report(kit::Pass& pass);
  bool needs(const std::string& directory, const MoveMark& mark) const;
  // ---- target.cc ----
  using SenderPtr = std::shared_ptr<MoveFiles::Sender>;
  void on_sender(const CopyRequest& request, const SenderPtr& sender);
  Status admit(const CopyRequest& request, const Object& object, const SenderPtr& sender);

  bus::Ports ports_;
  Edges edges_;
  MoveMarks marks_;
  kit::Informer moves_;
  kit::Reconciler reconciler_;
  std::map<std::string, std::unique_ptr<Run>> runs_;  // by the move's uid
  std::map<std::string, SenderPtr> senders_;          // by directory
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
