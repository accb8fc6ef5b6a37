// Writes the PushedImage of a push, in the name of its client. Loop thread only.
#pragma once

#include "bus/kit/client.h"
#include "services/common/kinds/images/pushed.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway::registry {

// Creates or updates the object, and takes its tags from the other images in the same transaction.
// Repeats that after a conflict with another push.
void record(kit::Client& client, const HttpRequest& request, const pushed::Image& image,
            const std::function<void(Status)>& done, int tries = 0);

}  // namespace kubus::gateway::registry
