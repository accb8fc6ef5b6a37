// Finds the Pods that may preempt others by placement/standby_room.h. Pure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "services/common/kinds/storage/moves.h"

namespace kubus::scheduler {

class Switches {
 public:
  // Follows VolumeMoves and claims, and ignores other kinds. `now` empty: the object is deleted.
  void on_object(const Object& before, const Object& now);
  // A switch counts for a few minutes.
  void drop_old(int64_t unix_seconds);
  // Whether the Pod replaces one that a failover, or a switch to an automatic standby, has ended.
  // Later Pods, such as those of a release, have no such right.
  bool has_displaced(const Object& pod) const;

 private:
  using Key = std::pair<std::string, std::string>;  // namespace and name

  std::map<Key, moves::Move> moves_;
  std::set<Key> automatic_claims_;
};

}  // namespace kubus::scheduler
