// Keeps a service on the machine whose folders and devices it mounts.
#pragma once

#include "cli/compose/owned.h"

namespace kubus::cli::compose {

// Return these two parts of a ClusterFacts.
bool is_elsewhere(Session& session);
std::map<std::string, std::set<std::string>> former_folders(Session& session, const Place& place);

// kBadRequest, with the remedy: a service mounts a folder of this machine, but can't run here.
// Prints a note for each folder that may be created empty.
Status check_paths(Session& session, const Place& place, const Translation& translation);

// Gives `manifest` the machine and the types of paths that the workload `before` has. Returns true
// if it still needs tie_to_machine().
bool keep_machine(const Workload& workload, const Object& before, bool remote,
                  boost::json::object* manifest);
// Ties it to the machine with its files, else to this one. Without either, it mounts
// machine_claim().
Status tie_to_machine(Session& session, const Place& place, const Workload& workload,
                      boost::json::object* manifest);

// A ConfigMap with the machine of each such service, for an `up` after a `down`.
ObjectKey record_of_machines(const Place& place);
// Adds the machines of the present Pods to it, unless the cluster has only one.
Status record_machines(Session& session, const Place& place);

// Returns an empty local claim, which holds its Pods on the machine where the first one starts. It
// needs no right to list nodes.
boost::json::object machine_claim(const Place& place);

}  // namespace kubus::cli::compose
