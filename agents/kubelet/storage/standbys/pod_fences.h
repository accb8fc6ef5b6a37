// Keeps the fences of all sandboxes of one pair at the end of its lease. Loop thread only.
#pragma once

#include "agents/kubelet/storage/standbys/standby_edges.h"

namespace kubus::kubelet {

class PodFences {
 public:
  using End = std::optional<pool::LeaseEnd>;  // not set: the fences are lifted

  // Begins with the end that an earlier kubelet has left. `record` outlives it.
  PodFences(const StandbyEdges& edges, const StandbyRecord& record);

  const End& end() const { return end_; }
  // Calls back, perhaps at once, when all sandboxes have that end or have refused it. The
  // callback of an earlier call is dropped.
  void set(End end, LeaseEdge::Done done = nullptr);
  // Fences new sandboxes, and repeats what has failed.
  void sync();
  // Returns whether the sandbox is known to be fenced, or to be free, as end() demands.
  bool is_ready(const std::string& sandbox) const;
  // Returns whether no sandbox has a fence.
  bool are_lifted() const { return !is_remembered_; }

 private:
  Status remember(const End& end);
  void apply(const std::string& sandbox);
  void finish(const Status& status);

  const StandbyEdges& edges_;
  const StandbyRecord& record_;
  End end_;
  bool is_remembered_ = false;  // by the edge, before the first fence and until after the last
  bool has_unknown_fences_ = false, applies_ = false;
  std::map<std::string, pool::LeaseEnd> applied_;  // by sandbox
  std::map<std::string, Error> refusals_;          // in the present pass over the sandboxes
  LeaseEdge::Done done_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
