// Reads the old cluster through its Kubernetes API. Sends no request other than GET.
#pragma once

#include <string>

#include "cli/command/session.h"
#include "cli/import/inventory.h"

namespace kubus::cli::moving {

struct OldCluster {
  std::string kubeconfig;
  std::string context;          // "": the current one
  bool is_unreachable = false;  // set by a read that failed because it couldn't connect at all
};

enum class Extent : uint8_t {
  kEverything,
  kUsersOfFiles  // namespaces, workloads, Pods, claims and volumes
};

// Runs the kubeconfig's exec plugin, if it has one. Kinds that the user may not list are in
// Inventory::forbidden. Sets `old->context` to the context that was used.
Result<Inventory> read_old_cluster(Session& session, OldCluster* old, Extent extent);

}  // namespace kubus::cli::moving
