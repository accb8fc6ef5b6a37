// The state of Pods, as controllers need it. Pure; times are unix seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::controllers {

// The name of the Pod's node; "" : none.
std::string_view node_of(const Object& pod);
// Neither finished nor terminating.
bool active(const Object& pod);
bool ready(const Object& pod);
// When the Pod became ready; nullopt: it isn't.
std::optional<int64_t> ready_since(const Object& pod);
// Whether the Pod has been ready for `min_ready_seconds`.
bool available(const Object& pod, int64_t min_ready_seconds, int64_t now);
int restarts(const Object& pod);
// Whether a container isn't started yet, or waits for its next start after a failure.
bool waits_to_start(const Object& pod);
// The annotation controller.kubernetes.io/pod-deletion-cost; 0 if absent or invalid.
int32_t deletion_cost(const Object& pod);

}  // namespace kubus::controllers
