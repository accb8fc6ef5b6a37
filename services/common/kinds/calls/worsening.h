// Finds in kept metrics which calls have got worse, and when. It answers a person who asks, so it
// needs less evidence than a Problem does. Pure; times are Unix seconds.
#pragma once

#include <vector>

#include "services/common/kinds/calls/failures.h"
#include "services/common/kinds/requests/rise.h"

namespace kubus::calls {

// The calls of one workload to one peer, by the start of each step that has any.
struct Timeline {
  struct Step {
    int64_t seconds = 0;
    Tally sum;
    std::map<std::string, Tally> pods;
  };
  std::map<int64_t, Step> steps;

  Tally sum(int64_t from = 0, int64_t to = INT64_MAX) const;
};
using Timelines = std::map<Peer, Timeline>;
// Returns them by workload, without the steps from `end` on.
std::map<std::string, Timelines> timelines_in(const std::vector<Figures>& figures, int64_t end);

// Calls that wait for seconds are so rare that fewer of them count than of other failures.
inline constexpr uint64_t kMinWaits = 3;

struct Worsening {
  Failure failure = Failure::kErrors;
  // The calls as requests, with a row for each calling Pod. Those with this failure count as 5xx.
  std::vector<requests::Figures> figures;
  requests::Rise rise;
  Tally before, after;
  bool new_peer = false;  // the workload didn't call it before

  uint64_t bad() const { return rise.after.errors(); }
  int64_t last_bad() const;
};

// Returns the most telling kind of failure that has begun and lasts until `end`. Calls that have
// always failed haven't got worse. `all`: of the calling workload.
std::optional<Worsening> worsening_of(const Timelines& all, const Peer& peer, int64_t end);

// Whether the inner calls fail at the right time, and often or long enough, to be the reason for a
// rise in the outer requests.
bool accounts_for(const Worsening& inner, const std::vector<requests::Figures>& outer,
                  const requests::Rise& rise, bool outer_is_slow);

// Returns the sentences that state the measurement and its baseline.
std::string worsening_text(const std::string& caller, const Peer& peer, const Worsening& worse);

}  // namespace kubus::calls
