// Units of the kubelet's times, which are nanoseconds.
#pragma once

#include <cstdint>

namespace kubus::kubelet {

inline constexpr int64_t kSecond = 1'000'000'000;

}  // namespace kubus::kubelet
