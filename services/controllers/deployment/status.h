// The status of a Deployment, from its sets. Pure; times are unix seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "services/controllers/deployment/rollout.h"

namespace kubus::controllers::deployment {

// An event of this pass that belongs into a condition.
enum class RolloutEvent : uint8_t { kNone, kCreated, kFound, kPaused, kResumed };

struct StatusInput {
  const Object& deployment;
  const Limits& limits;
  const Set* fresh;
  const std::vector<Set>& old;
  RolloutEvent event = RolloutEvent::kNone;
  std::string fresh_name;
  int64_t collisions = 0;
  bool held = false;  // as in Observed
};

struct StatusOutput {
  std::string patch;    // "" : the status is current
  bool urgent = false;  // others wait for what the patch reports
  std::optional<int64_t> retry_in;
};

StatusOutput status_of(const StatusInput& in, int64_t now);
// As in `kubectl rollout status`: every Pod belongs to the new set and is available.
bool complete(const StatusInput& in);

}  // namespace kubus::controllers::deployment
