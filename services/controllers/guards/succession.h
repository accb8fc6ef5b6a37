// Finds the later guarded commands of a Guard's writer that change the same things. Judging or
// reverting beside one of them would mix two releases. Blocking.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <string>
#include <vector>

#include "services/history/verdict/trial.h"

namespace kubus::controllers::guard {

// Returns the changes that a Guard with this status covers. kExpired: they were compacted.
Result<inquiry::Events> command_of(inquiry::Source& source, const boost::json::object& status);

// The note on an object that a revert leaves, because its deletion would lose data.
inline constexpr std::string_view kHoldsData = "it holds data";

struct Succession {
  // Such a Guard runs, so the earlier one waits. This is its name, or "" in another namespace.
  std::optional<std::string> running;
  bool stays = false;         // one has left changes
  std::set<ObjectKey> reach;  // what they change or restart
  // For each of these objects, the state before the first such command.
  std::map<ObjectKey, verdict::PastState> taken;
  int64_t ended_at = 0;  // of the last one, in Unix seconds
  // Those that have reverted all but new claims, with their revisions. They count as if they had
  // never run.
  std::map<ObjectKey, std::pair<uint64_t, uint64_t>> reverted;
};

// The message of a Guard that waits for the later one with that name; "": in another namespace.
std::string takeover_message(const std::string& later);
// Whether a Guard waits for `own` that has found its own release bad.
bool follows_bad_release(const std::vector<Object>& guards, const ObjectKey& own);
// Returns Look::undecided for the Guard `own`. A Guard also waits for it through others.
std::map<ObjectKey, verdict::PastState> undecided(const std::vector<Object>& guards,
                                                  const ObjectKey& own,
                                                  const verdict::WatchList& watched);

class Successors {
 public:
  // `guards`: all of the cluster. `status`, `command` and `watched` are those of the Guard `own`.
  Result<Succession> find(inquiry::Source& cluster, const std::vector<Object>& guards,
                          const ObjectKey& own, const boost::json::object& status,
                          const inquiry::Events& command, const verdict::WatchList& watched);

 private:
  std::set<std::string> examined_;  // uids
  std::map<ObjectKey, verdict::PastState> taken_;
  std::map<std::string, Object> found_;  // the last version that was seen, by uid
};

}  // namespace kubus::controllers::guard
