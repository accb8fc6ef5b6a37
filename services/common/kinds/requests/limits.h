// What can be wrong with the requests of a route, and its owner's limits for that. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::requests {

// If a route has several, the first is reported.
enum class Signal : uint8_t { kErrors, kMissingPages, kLatency };
inline constexpr std::array kSignals = {Signal::kErrors, Signal::kMissingPages, Signal::kLatency};

struct Limit {
  bool off = false;
  std::optional<double> share;  // of bad requests; nullopt: the route's own past is the measure
  size_t bucket = 0;            // of a fixed latency: requests in later buckets are bad
  friend bool operator==(const Limit&, const Limit&) = default;
};

struct Limits {
  std::array<Limit, kSignals.size()> all;
  const Limit& of(Signal signal) const { return all[static_cast<size_t>(signal)]; }
};

// Parses "", "off", or a list such as "errors=5%, missing=off, latency=500ms". kInvalid names the
// wrong part.
Result<Limits> parse_limits(std::string_view text);
// The same, but a wrong text sets no limits.
Limits limits_in(std::string_view text);

}  // namespace kubus::requests
