// Finds in kept figures when requests turned bad. It answers a person who asks, so it needs less
// evidence than a Detector, which wakes one. Pure; times are Unix seconds.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "services/common/kinds/requests/figures.h"
#include "services/common/kinds/requests/limits.h"

namespace kubus::requests {

struct Rise {
  Signal signal = Signal::kErrors;
  size_t bucket = 0;  // as in Limit
  std::string rule;   // "": all
  int64_t start = 0;  // of the first step with the rise
  // The fault began between these. `earliest` 0: the figures show no good time before it.
  int64_t earliest = 0, latest = 0;
  int64_t end = INT64_MAX;  // of the last bad step, if good requests have followed it
  Tally before, after;      // `after` ends there
  bool lasts = false;       // the latest requests are still bad

  uint64_t bad_of(const Tally& tally) const;
  // Returns the number of requests that count as good or bad.
  uint64_t judged_of(const Tally& tally) const;
  double share_in(const Tally& tally) const { return share_of(bad_of(tally), judged_of(tally)); }
  bool covers(const Place& place) const { return rule.empty() || place.rule == rule; }
};

// Returns the rise that lasts until the end of the figures, which are ordered by time.
std::optional<Rise> find_rise(const std::vector<Figures>& figures, const Limits& limits);
// Describes a rise whose start is known.
Rise rise_at(const std::vector<Figures>& figures, Signal signal, int64_t start,
             const Limits& limits);
// Whether so many good requests in a row are very unlikely with that share of bad ones.
bool rules_out(uint64_t good, double share);

}  // namespace kubus::requests
