// One look at a Guard that hasn't ended: restarts workloads, reverts, or ends it. Blocking.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/controllers/guards/watched.h"

namespace kubus::controllers::guard {

// What a round leaves for the next one. A new leader finds the same again.
struct Findings {
  std::string uid;  // of the Guard
  inquiry::Events command;
  WatchList watched;
  std::set<std::string> unlisted;           // kinds of workloads that the writer may not list
  std::map<ObjectKey, ObjectKey> subjects;  // the watched objects, by the key of their Problem
  std::map<ObjectKey, std::string> former_reasons;  // of the Problems that were open before
  std::set<ObjectKey> lingering;  // Problems that were still open, although their cause had ended
  Revision checked;               // no Problem up to here causes a revert
  std::optional<int64_t> refused_since;  // when the revert first failed, Unix seconds
};

struct RoundPorts {
  inquiry::Source& cluster;  // with the controllers' rights
  // Returns all claims, Guards and objects with owners.
  std::function<Result<std::vector<Object>>()> dependents;
  int64_t leading_since = 0;  // Unix seconds
};

// Returns the time of the next decision in Unix seconds; 0: the Guard has ended or is gone. After
// an error, call it again.
Result<int64_t> run_round(const RoundPorts& ports, const ObjectKey& guard, Findings* findings);

}  // namespace kubus::controllers::guard
