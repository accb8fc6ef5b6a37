// Chooses new nodes for claims, by the scheduler's rules for the Pods that use them.
#pragma once

#include <map>
#include <set>
#include <string>

#include "agents/machine/backups/claims.h"
#include "services/history/inquiry/source.h"

namespace kubus::machine::commands {

struct ClaimPlace {
  Result<std::string> node;          // or the reason why none fits
  std::set<std::string> companions;  // the names of all claims that its Pods use
};
using ClaimPlaces = std::map<ObjectKey, ClaimPlace>;

// Claims that Pods use together get one node, which also has the other local claims of these Pods.
// For a claim without a Pod, the template of its Deployment, StatefulSet or CronJob counts.
Result<ClaimPlaces> choose_claim_places(inquiry::Source& source, const ClusterStorage& cluster,
                                        const std::set<ObjectKey>& claims);

}  // namespace kubus::machine::commands
