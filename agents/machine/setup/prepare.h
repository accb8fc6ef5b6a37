// Writes the files that a cluster's processes need before they start: certificates, credentials,
// configuration of the bus server and containerd, the kubeconfig. Keeps existing keys and
// credentials.
#pragma once

#include "agents/machine/state/config.h"

namespace kubus::machine {

Status prepare(const ClusterConfig& config, const Layout& layout, int64_t now_unix_seconds);
// For a replay: a bus only, and certificates if `api`.
Status prepare_replay(const ClusterConfig& config, const Layout& layout, int64_t now_unix_seconds,
                      bool api);

}  // namespace kubus::machine
