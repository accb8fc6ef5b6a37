// Finds the Pods that may preempt others by placement/standby_room.h. Pure.
#pragma once

#include <map>
#include <string>

#include "services/common/kinds/storage/moves.h"

namespace kubus::scheduler {

class Switches {
 public:
  // `now` empty: the VolumeMove is deleted.
  void on_move(const Object& before, const Object& now);
  // Whether the Pod replaces one that a switch to a standby has ended. Later Pods, such as those of
  // a release, have no such right.
  bool has_displaced(const Object& pod) const;

 private:
  std::map<std::string, std::map<std::string, moves::Move>, std::less<>> by_namespace_;  // by uid
};

}  // namespace kubus::scheduler
