// What a machine's shutdown waits for. Pure.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/kinds/nodes/shutdown.h"

namespace kubus::controllers::shutdowns {

// Whether the node's kubelet waits for the controllers before it stops its Pods.
bool is_waiting(const Object& node);

// Returns the answer that the Node should have. `enabled`: the setting movePodsAtShutdown.
// `is_switching`: claims are on their way to their standbys. `is_busy` returns whether anything
// else is still moving away; it is called only if that matters.
nodes::Shutdown next_step(const Object& node, bool enabled, bool is_switching,
                          const std::function<bool()>& is_busy);

// Whether the ReplicaSet with these Pods can't get another ready Pod outside the node: none is
// starting, and the next one is refused or fits nowhere.
bool is_stuck(const Object& set, const std::vector<Object>& pods, std::string_view node);

// Whether only this node has the image, and another one is about to copy it.
bool awaits_copy(const pushed::Image& image, std::string_view node);

}  // namespace kubus::controllers::shutdowns
