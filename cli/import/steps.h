// The two halves of `kubus import`, as they read and write this cluster.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/import/old_cluster.h"
#include "cli/import/plan.h"
#include "cli/objects/manifests.h"

namespace kubus::cli::moving {

struct ImportRequest {
  OldCluster old;
  ManifestFiles files;  // a dump, instead of `old`
  PlanOptions options;
  bool names_all = false;  // in the plan
  bool confirmed = false;  // otherwise it only prints the plan
};

// Creates what is missing, and completes what an earlier call has left unfinished. Objects that
// are refused don't stop the others, except that nothing runs without all claims and volumes.
Status import_objects(Session& session, ImportRequest request);

struct FinishRequest {
  OldCluster old;  // without a kubeconfig: the one of the last import
  bool old_is_stopped = false;
  std::set<std::string> accepted;  // paths
};

// Starts what the old cluster has released. Returns kConflict if something still waits.
Status finish_import(Session& session, FinishRequest request);

}  // namespace kubus::cli::moving
