// Finds the services whose Pods their namespace would refuse, by its confinement or Pod Security.
#pragma once

#include "cli/compose/cluster_facts.h"
#include "cli/compose/owned.h"

namespace kubus::cli::compose {

// kForbidden, with the line of the file: the service can get no new Pod. A user who may not read
// the namespace learns of a refusal from the store.
Status check_admission(Session& session, const Place& place, const Workload& workload);
// The same for all services, before anything is built. Leaves out those that already run against
// the rules, because only a later step shows whether they need new Pods.
Status check_admission(Session& session, const Place& place, const Translation& draft,
                       const ClusterFacts& facts);

}  // namespace kubus::cli::compose
