// Limits the rate of test requests: a bucket of tokens for each key. Pure.
#pragma once

#include <map>
#include <string>

#include "bus/ports/clock.h"
#include "services/common/kinds/test_requests/test_requests.h"

namespace kubus::ingress {

class Allowance {
 public:
  // Counts one request, unless it would exceed the rate.
  bool take(const std::string& key, bus::Instant now) {
    constexpr bus::Duration kCost =
        bus::Duration(std::chrono::seconds(1)) / test_requests::kPerSecond;
    std::erase_if(full_at_, [&](const auto& entry) { return entry.second <= now; });
    bus::Instant& full_at = full_at_.try_emplace(key, now).first->second;
    if (full_at + kCost - now > test_requests::kBurst * kCost) return false;
    full_at = full_at + kCost;
    return true;
  }

 private:
  std::map<std::string, bus::Instant> full_at_;  // when each bucket will be full again
};

}  // namespace kubus::ingress
