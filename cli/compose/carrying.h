// Keeps `up` from discarding the files that a running service has written to a volume without a
// claim. If the new Pod has a claim at that path, the node carries the files over.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/compose/release.h"

namespace kubus::cli::compose {

struct Carrying {
  std::map<ObjectKey, boost::json::object> pods;  // with the values of containers::kCarryVolumes
  std::map<std::string, std::string> nodes;       // of the claims that get the files
};

// Warns about the files of Pods that stay. kConflict names the files that would be lost, or the
// silent node that may have some, and the lines that keep them or give them up. Writes nothing,
// except that `may_pull` lets a Pod read the image of a container on a lost node.
Result<Carrying> plan_carrying(Session& session, const Place& place,
                               const std::vector<ReleaseStep>& steps, bool may_pull);

// For `down` of these services. kConflict: one has a line to keep a volume that no `up` has carried
// over yet.
Status check_kept_volumes(const Project& project, const std::vector<std::string>& services);

// Whether `after` replaces the Pods of `before` only because mounted files have changed, or because
// their command has ended.
bool keeps_layers(const Object& before, const Object& after);

}  // namespace kubus::cli::compose
