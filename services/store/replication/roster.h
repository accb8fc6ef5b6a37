// Decides how the leader changes the list of members, one member at a time. A store that reports
// itself as joining is added without a vote, and gets one when it has caught up.
#pragma once

#include <functional>
#include <optional>
#include <set>

#include "services/store/replication/messages.h"

namespace kubus::store {

inline constexpr size_t kMaxMembers = 7;

struct RosterFacts {
  const Members& members;
  uint64_t leader = 0, generation = 0;
  std::vector<const MemberStatus*> statuses;  // recent ones
  std::function<bool(uint64_t id)> responds, has_caught_up;
};

class Roster {
 public:
  // Returns the next list; nullopt: this one stays.
  std::optional<Members> next(const RosterFacts& facts) const;
  // Returns the list without that member; nullopt: it isn't listed, or no majority of the others
  // responds. This Roster won't add it again.
  std::optional<Members> remove(const RosterFacts& facts, const std::string& name);

 private:
  std::optional<Members> admit(const RosterFacts& facts, const MemberStatus& joining) const;

  std::set<uint64_t> removed_;
};

}  // namespace kubus::store
