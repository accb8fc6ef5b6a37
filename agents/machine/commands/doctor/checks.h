// What `kubus doctor` checks. Nothing here changes a cluster.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/session/session.h"
#include "agents/machine/setup/preflight.h"

namespace kubus::machine::commands {

struct Check {
  std::string subject;  // "disk"
  std::vector<Finding> problems = {};
  std::string summary = {};            // shown if there is no problem
  bool store_is_silent = false;        // requests for objects would only time out
  std::vector<Finding> warnings = {};  // don't change the exit code
  bool lacks_majority = false;         // so the objects don't show which machines have failed
};

// Checks processes, system, disk, certificates, and backups or the connection of a machine that has
// joined. Needs no running cluster.
std::vector<Check> check_directory(const Layout& layout, const ClusterConfig& config,
                                   int64_t now_unix_seconds);
// `lease_ends`: the text of pool::lease_ends_file().
Check check_fences(const Layout& layout, std::string_view lease_ends, int64_t now_unix_seconds);
// Checks the control plane by its objects, and reports the problems that `kubus why` lists.
std::vector<Check> check_objects(Session& session);
// Sends a request to each component of this machine that takes some, and with a majority to the
// agents of other nodes. `session`: null if the store is known to be out of reach.
Check check_answers(const Layout& layout, const ClusterConfig& config, Session* session,
                    bool has_majority);
// Tries connections from this machine's Pods to other Pods, Services, DNS and the API.
Check check_pod_network(Session& session, const ClusterConfig& config);
// Asks the neighbours who holds --ingress-address. Needs root.
Check check_ingress_address(const Layout& layout, const ClusterConfig& config);

// Whether a signal or a debugger has stopped the process.
bool is_stopped(pid_t pid);
// Returns up to 16 other nodes that are ready, real, and run this machine's release.
std::vector<Object> other_working_nodes(Session& session, const ClusterConfig& config);

}  // namespace kubus::machine::commands
