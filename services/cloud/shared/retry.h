// When a request to a provider is repeated.
#pragma once

#include <algorithm>

#include "bus/ports/ports.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/result.h"

namespace kubus::cloud {

// Returns the delay that the error names, else one that grows with `failures`, which it counts.
inline bus::Duration retry_delay(const Error& error, int* failures) {
  constexpr bus::Duration kFirst = std::chrono::seconds(5), kLast = std::chrono::minutes(5);
  if (!error.retry_after_seconds) return backoff_delay(kFirst, kLast, (*failures)++);
  *failures = 0;
  return std::chrono::seconds(*error.retry_after_seconds);
}

}  // namespace kubus::cloud
