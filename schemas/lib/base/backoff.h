// Delays between attempts. Pure: callers add their own jitter.
#pragma once

#include <algorithm>
#include <cstdint>
#include <type_traits>

namespace kubus {

// Returns `first`, doubled `doublings` times, but no more than `max`. A negative count is taken as
// 0, and no count overflows. T is an integer or a duration.
template <class T>
constexpr T backoff_delay(T first, std::type_identity_t<T> max, int64_t doublings) {
  T delay = std::min(first, max);
  for (; doublings > 0 && T{} < delay && delay < max; --doublings)
    delay += std::min<T>(delay, max - delay);
  return delay;
}

}  // namespace kubus
