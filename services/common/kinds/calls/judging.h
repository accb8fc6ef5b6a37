// What Problems and verdicts share when they judge calls. Pure.
#pragma once

#include <algorithm>

#include "services/common/kinds/calls/figures.h"

namespace kubus::calls {

// With the value "off", a workload's calls open no Problem and count in no verdict.
inline constexpr const char* kChecksAnnotation = "kubus.io/call-checks";

// Some protocols have no answers, so an accepted connection can be the only sign of success.
inline uint64_t successes_of(const Tally& tally) {
  if (tally.calls() == 0) return tally.accepted;
  return tally.answers - std::min(tally.answers, tally.errors + tally.denied);
}

inline bool is_sql(const Tally& tally) {
  return tally.protocol == Protocol::kPostgres || tally.protocol == Protocol::kMysql;
}

// Either end may close a long poll without an answer.
inline bool may_be_long_poll(const Tally& tally) {
  return tally.overdue > 0 && !is_sql(tally);
}

}  // namespace kubus::calls
