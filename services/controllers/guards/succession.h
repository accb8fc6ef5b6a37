// Finds the other guarded commands of a Guard's writer that change the same things. Judging or
// reverting beside one of them would mix two releases. Blocking.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "services/controllers/guards/state.h"
#include "services/history/verdict/observer.h"

namespace kubus::controllers::guard {

// Returns the changes that the Guard covers. kExpired: they were compacted.
Result<inquiry::Events> command_of(inquiry::Source& source, const Guard& guard);

struct Succession : verdict::LaterReleases {
  // Such a Guard runs, so the earlier one waits. This is its name, or "" in another namespace.
  std::optional<std::string> running;
  // Those that have reverted all but new claims, with their revisions. They count as if they had
  // never run.
  std::map<ObjectKey, std::vector<uint64_t>> reverted;

  bool is_void() const { return !running && !stay; }
};

// Describes the Guards that wait for `own`, also through others. `guards`: all of the cluster.
verdict::EarlierReleases predecessors(const std::vector<Object>& guards, const Guard& own,
                                      const verdict::WatchList& watched);

class Successors {
 public:
  // `command` and `watched` are those of `own`.
  Result<Succession> find(inquiry::Source& cluster, const std::vector<Object>& guards,
                          const Guard& own, const inquiry::Events& command,
                          const verdict::WatchList& watched);

 private:
  std::set<std::string> examined_;  // uids
  std::map<ObjectKey, verdict::PastState> taken_;
  std::map<std::string, Object> found_;  // the last version that was seen, by uid
};

}  // namespace kubus::controllers::guard
