// Sorts the requests of each rule of a route, and the test requests of each target. Pure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "services/history/verdict/judge.h"

namespace kubus::verdict {

using Steps = std::map<int64_t, requests::Tally>;  // by their start

template <class Counts>
Counts sum_of(const std::map<int64_t, Counts>& steps, int64_t since = 0) {
  Counts out;
  for (auto at = steps.lower_bound(since); at != steps.end(); ++at) out += at->second;
  return out;
}

struct RuleName {
  bool tested = false;        // by test requests
  requests::RouteName route;  // or a tested Service
  std::string rule;

  ObjectKey key() const;
  friend auto operator<=>(const RuleName&, const RuleName&) = default;
};

// Requests that reach no Pod during a rollout are in none of these, because a strategy may permit
// that. Neither are those of a later release, or those that a Pod refused while it started or
// stopped.
struct RuleSamples {
  Steps baseline;  // from before the change; a new rule has that of its route
  bool is_new = true;
  Steps old;    // what old Pods have answered during the rollouts
  Steps after;  // what new Pods have answered, and all requests since the rollouts finished
  std::map<ObjectKey, requests::Tally> of_new_pods;  // by their workloads
  bool watched = false;
};
using Samples = std::map<RuleName, RuleSamples>;

Samples samples_of(const Facts& facts);

// Returns since when all requests show the change's effect; INT64_MAX: not yet.
int64_t settled_at(const Facts& facts);

// Whether the errors come from the Ingress or a proxy, as 502 to 504 do, and not from a program.
inline bool is_unreachable(const requests::Tally& tally) {
  return tally.last_error > 500;
}

}  // namespace kubus::verdict
