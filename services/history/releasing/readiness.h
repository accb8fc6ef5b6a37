// Whether a service of a Compose project is as ready as its dependents need.
#pragma once

#include <string_view>
#include <vector>

#include "services/history/inquiry/source.h"
#include "services/history/releasing/decide.h"

namespace kubus::releasing {

// `workload` is empty if it is gone. `has_trouble`: see below. Pure, as the next three.
Sight sight_of_service(const Object& workload, const std::vector<Object>& pods,
                       wire::Readiness wanted, bool has_trouble);

// Whether a command without `restart` has ended successfully, and all others of the Pod have too.
// With `or_ready`, those may also be ready.
bool has_completed(const Object& pod, bool or_ready);
// Whether a Pod waits for something that may never come, such as a node or an image.
bool is_held_up(const Object& pod);
// Whether the container has a run after `former_id`, or will get none. The Pod may be empty.
bool has_started_again(const Object& pod, std::string_view container, std::string_view former_id);

// Whether the workload has a Problem that still holds, unlike during a normal start. Blocks.
bool has_trouble(inquiry::Source& source, const ObjectKey& workload);

}  // namespace kubus::releasing
