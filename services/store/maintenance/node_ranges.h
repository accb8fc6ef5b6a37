// Puts added Pod ranges to use: passes them to the allocator, repeats their list on each Node, and
// gives waiting Nodes a range as soon as one is free. It also repeats the cluster's Pod network on
// each Node. Loop thread only.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "services/store/allocator/allocator.h"
#include "services/store/intake/intake.h"
#include "services/store/state/state.h"

namespace kubus::store {

class NodeRanges {
 public:
  NodeRanges(bus::Ports ports, State& state, Intake& intake, ClusterAllocator& allocator);
  NodeRanges(const NodeRanges&) = delete;

  // Rebuilds the allocator, too.
  void start();
  void stop();
  void on_published(const Committed& committed);

 private:
  void note(const Object& node);
  void arm(bus::Duration delay);
  void patch_nodes();

  bus::Ports ports_;
  State& state_;
  Intake& intake_;
  ClusterAllocator& allocator_;
  bool started_ = false;
  std::string added_;                            // the cluster's list
  std::string network_;                          // "": it was never switched
  std::set<std::string, std::less<>> waiting_;   // Nodes without a range
  std::set<std::string, std::less<>> outdated_;  // Nodes with another list or network
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::store
