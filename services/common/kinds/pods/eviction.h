// Which Pods a drain evicts, for `kubus drain` and its rehearsal. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::pods {

// The pause of a drain after a disruption budget has refused an eviction.
inline constexpr std::chrono::seconds kEvictionRetry{5};

// The flags of `kubus drain`.
struct DrainRules {
  bool ignore_daemonsets = false, force = false, delete_emptydir_data = false;
};

struct DrainDecision {
  enum class Action : uint8_t { kEvict, kKeep, kRefuse };
  Action action = Action::kEvict;
  std::string_view why = {};  // follows the Pod's name; empty for kEvict and for a mirror Pod
};
DrainDecision decide_drain(const Object& pod, const DrainRules& rules);

// Returns the request that evicts exactly this Pod. `grace_seconds` -1: as the Pod specifies.
Result<wire::RequestT> eviction_of(const Object& pod, int64_t grace_seconds);

}  // namespace kubus::pods
