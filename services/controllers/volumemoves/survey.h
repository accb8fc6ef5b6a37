// What a move involves, and what is in its way. Reads only caches.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::volumemoves {

// Returns the PersistentVolume as the switch creates it on the target.
boost::json::object switched_volume(const Object& volume, const moves::Volume& plan,
                                    const Object& target);

std::vector<Object> objects_in(const kit::Informer& cache, std::string_view ns);

// What Pods can get on a target. Only a switch to a standby preempts (placement/standby_room.h).
enum class Room : uint8_t { kFree, kWithPreemption };

class Survey {
 public:
  // Returns the caches that it reads.
  static std::vector<kit::Informer*> caches(Informers& informers);
  // For a move that is only considered, `move` can be any object of its namespace.
  Survey(Informers& informers, Object move) : informers_(informers), move_(std::move(move)) {}

  // Returns an object of the core group, in the move's namespace if its kind has one.
  Object find(std::string_view resource, std::string_view name) const;
  bool is_ready(const std::string& node) const;
  // Returns the unfinished Pods of the claims.
  std::vector<Object> pods_of(const moves::Move& move) const;

  // These return why the move is refused; "" if it isn't.
  // Sets the source, the volumes and the target of a new move.
  std::string choose(moves::Move* move) const;
  // Whether the Pods may be evicted, and can run on the target.
  std::string check(const moves::Move& move) const;
  std::string check_placement(const moves::Move& move, Room room) const;
  // With preemption for a failover, and for a switch to an automatic standby.
  std::string check_placement(const moves::Move& move) const;
  Status check_pool(const moves::Move& move) const;
  // Puts the nodes first whose pools suit the move's volumes best. Equal ones keep their order.
  void sort_by_pool(moves::Move move, std::vector<std::string>* nodes) const;

  // Whether a claim of the move asks for an automatic failover.
  bool wants_automatic(const moves::Move& move) const;
  Object volume_of(std::string_view claim) const;
  // Returns the VolumeStandby that has the claim; empty if there is none.
  Object standby_of(std::string_view claim) const;
  // Adds the claim's volume, and those on the move's source that go with it.
  void add_volumes(const std::string& claim, moves::Move* move) const;
  // Returns the other moves and the reverts that are under way for the claims.
  std::vector<Object> rivals_of(const moves::Move& move) const;

 private:
  std::vector<Object> in_namespace(std::string_view group, std::string_view resource) const;
  std::string check_automatic(const standbys::Standby& standby, const moves::Move& move) const;
  std::string choose_failover(const std::string& claim, moves::Move* move) const;
  std::string choose_target(std::vector<std::string> nodes, bool converts, moves::Move* move) const;
  std::vector<std::set<std::string>> claims_used_together() const;
  std::vector<Object> earlier_standbys(const moves::Move& move) const;
  storage::PoolDemands pool_demands(const moves::Move& move) const;
  Status plan_conversion(const boost::json::object& convert, moves::Move* move) const;
  std::string check_node(const std::string& name, const moves::Move& move) const;
  std::string check_evictions(const moves::Move& move) const;

  Informers& informers_;
  Object move_;
};

}  // namespace kubus::controllers::volumemoves
