// Parts of cleaning up after a node, beside remove_leftovers().
#pragma once

#include <sys/types.h>

#include <set>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

// Returns the input for `iptables-restore --noflush` that removes the rules and chains of `network`
// from `saved`, the output of `iptables-save -t nat`; "" if there are none.
std::string undo_rules(const std::string& saved, const std::string& network);

// Returns the shims of the containerd in `dir`; each runs the containers of one Pod.
std::set<pid_t> shims_of(const std::string& dir);

// Unmounts everything below `dir`, but not a disk at `dir` itself, and nothing behind a link in it.
// Continues after an error, and returns the first.
Status unmount_entries_of(const std::string& dir);

// Removes the cgroups of the Pods that have a directory in `pods_dir`. remove_leftovers() finds
// only those with processes.
void remove_pod_cgroups(const std::string& pods_dir);

}  // namespace kubus::agents
