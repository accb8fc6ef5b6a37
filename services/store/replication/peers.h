// What a member has heard from the others lately. One thread.
#pragma once

#include <map>
#include <vector>

#include "bus/ports/clock.h"
#include "services/store/replication/messages.h"

namespace kubus::store {

// The latest status of each member, by its id.
class Statuses {
 public:
  void note(MemberStatus status, bus::Instant now);
  // Those of the last second.
  std::vector<const MemberStatus*> recent(bus::Instant now) const;

 private:
  std::map<uint64_t, std::pair<MemberStatus, bus::Instant>> by_id_;
};

// Messages of Raft from the members of one generation.
class Contacts {
 public:
  void note(uint64_t id, bus::Instant now) { by_id_[id].heard = now; }
  // The member has received what the leader sent at `stamp`.
  void note_seen(uint64_t id, bus::Instant stamp);
  // Call when a term begins.
  void forget_seen();
  bool heard_since(uint64_t id, bus::Instant since) const;
  // The latest time from which a majority of the voters has received something. `self` always has,
  // so it is `now` for a single voter.
  bus::Instant seen_by_majority(const Members& members, uint64_t self, bus::Instant now) const;

 private:
  static constexpr bus::Instant kNever{INT64_MIN / 2};
  struct Contact {
    bus::Instant heard = kNever, seen = kNever;
  };
  std::map<uint64_t, Contact> by_id_;
};

}  // namespace kubus::store
