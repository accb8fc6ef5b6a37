// The paths at which log collectors and node plugins expect a kubelet's files. A machine has them
// once, so they belong to its default cluster, unless another kubelet has them.
#pragma once

#include <string>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct UsualPaths {
  std::string logs = "/var/log";  // with pods/ and containers/
  std::string kubelet = "/var/lib/kubelet";
};

// Whether the state directory is ~root/.kubus/default. $HOME and $KUBUS_STATE don't count.
bool is_default_cluster(const Layout& layout);

// Makes `paths.kubelet` a link to the cluster's kubelet directory, and marks `paths.logs`/pods as
// the cluster's. Returns kConflict naming a path that another kubelet has.
Status take_usual_paths(const Layout& layout, const UsualPaths& paths = {});
bool has_usual_logs(const Layout& layout, const UsualPaths& paths = {});
// Moves the logs into the state directory and removes what take_usual_paths() created. Does nothing
// to paths that the cluster doesn't have. No container may run.
Status give_up_usual_paths(const Layout& layout, const UsualPaths& paths = {});

}  // namespace kubus::machine
