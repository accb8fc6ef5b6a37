// One look at a Guard that hasn't ended: restarts workloads, asks for the verdict, reverts, or ends
// it. Blocking.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/controllers/guards/recent_figures.h"
#include "services/controllers/guards/succession.h"
#include "services/history/verdict/trial.h"

namespace kubus::controllers::guard {

// What a round leaves for the next one. A new leader finds the same again.
struct Findings {
  std::string uid;  // of the Guard
  inquiry::Events command;
  verdict::WatchList watched;
  std::set<std::string> unlisted;    // kinds of workloads that the writer may not list
  std::set<ObjectKey> problems;      // those that the watched objects would have
  std::set<std::string> namespaces;  // of the watched objects
  std::optional<verdict::Trial> trial;
  Successors successors;
  Succession succession;
  std::string why_it_reverts;
  std::set<ObjectKey> only;              // as in SparingInput
  int64_t looked_at = 0;                 // Unix seconds
  std::optional<int64_t> refused_since;  // when the revert first failed, Unix seconds
};

struct RoundPorts {
  inquiry::Source& cluster;  // with the controllers' rights
  // Returns all claims, Guards and objects with owners.
  std::function<Result<std::vector<Object>>()> dependents;
  std::vector<Object> guards;  // all
  const RecentFigures& figures;
  int64_t leading_since = 0;  // Unix seconds
};

// Returns the time of the next decision in Unix seconds; 0: the Guard has ended or is gone. After
// an error, call it again.
Result<int64_t> run_round(const RoundPorts& ports, const ObjectKey& guard, Findings* findings);

}  // namespace kubus::controllers::guard
