// Repeats the scheduler's decisions on the state after switches to one node. Reads only caches.
#pragma once

#include "services/common/kinds/placement/view.h"
#include "services/controllers/volumemoves/survey.h"

namespace kubus::controllers::volumemoves {

class PlacementTrial {
 public:
  PlacementTrial(Informers& informers, const Object& target, Room room);
  PlacementTrial(const PlacementTrial&) = delete;

  // Counts the Pods of the move on the target. Returns why one can't run there; "" if all can.
  // `survey` must be for the move's namespace.
  std::string add(const Survey& survey, const moves::Move& move);

 private:
  void show(const Object& object);
  void place(const Object& pod, std::string_view node);
  bool preempt(scheduler::View& view, std::string_view ns);

  const kit::Informer& namespaces_;
  Object target_;
  Room room_;
  scheduler::Snapshot snapshot_;
  scheduler::Profile profile_ = scheduler::default_profile();
  scheduler::Demands demands_{profile_.part_compilers()};
  scheduler::Row row_ = 0;
};

}  // namespace kubus::controllers::volumemoves
