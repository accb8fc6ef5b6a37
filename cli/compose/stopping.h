// Deletes objects of a Compose project, and prints a line for each.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/session/waiting.h"
#include "cli/compose/owned.h"

namespace kubus::cli::compose {

// Deletes the objects that the project created and waits until its Pods are gone. Claims stay
// unless `volumes`. The namespace is deleted only if the project created it and nothing is left in
// it.
Status stop(Session& session, const Place& place, bool volumes, const Deadline& deadline,
            const schema::Registry& kinds);

// Deletes these services and waits until their Pods are gone. Then deletes those of `claims` that
// the project created and that none of its remaining workloads mounts.
Status stop_services(Session& session, const Place& place, const std::vector<std::string>& services,
                     std::set<ObjectName> claims, const Deadline& deadline);

// Deletes an object, and returns when it is gone, and so are the Pods of a workload.
Status retire(Session& session, const Place& place, const Object& object, const Deadline& deadline);
Status await_end(Session& session, const Object& object, const Deadline& deadline);

}  // namespace kubus::cli::compose
