// Compares two samples of requests by a likelihood-ratio test. Pure.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "services/common/kinds/requests/figures.h"

namespace kubus::requests {

inline constexpr uint64_t kMinBadRequests = 5;  // fewer prove nothing

struct Sample {
  uint64_t bad = 0, all = 0;

  double share() const { return share_of(bad, all); }
  Sample operator+(const Sample& other) const { return {bad + other.bad, all + other.all}; }
  Sample operator-(const Sample& part) const { return {bad - part.bad, all - part.all}; }
  // The logarithm of how likely these requests are with their own share.
  double likelihood() const {
    const double p = share();
    if (p <= 0 || p >= 1) return 0;
    return static_cast<double>(all) * (p * std::log(p) + (1 - p) * std::log(1 - p));
  }
};

// Returns the logarithm of how much likelier the requests are with two shares than with one.
inline double evidence_of_difference(const Sample& a, const Sample& b) {
  return a.likelihood() + b.likelihood() - (a + b).likelihood();
}

// Whether the share of bad requests has doubled, or that of good ones has halved, with a margin.
inline bool has_risen(const Sample& sample, const Sample& baseline, double margin) {
  return sample.share() >= std::min(2 * baseline.share(), (1 + baseline.share()) / 2) + margin;
}

}  // namespace kubus::requests
