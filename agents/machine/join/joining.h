// Makes a state directory that belongs to a cluster on another machine.
#pragma once

#include <optional>
#include <string>

#include "agents/machine/join/api.h"
#include "agents/machine/state/config.h"

namespace kubus::machine {

struct JoinRequest {
  ClusterAddress server;
  std::string token, ca_hash;
  // nullopt: it is if the cluster uses WireGuard and sees another address than the machine's.
  std::optional<bool> behind_nat = {};
};

// Gets a password and a certificate for this machine's node, `config->node` at `config->address`,
// and writes them. Completes `config` with what the cluster says about itself. A machine
// behind NAT gets another address. kConflict: the cluster has such a node already.
Status join_cluster(const JoinRequest& request, const Layout& layout, ClusterConfig* config);

// Returns whether to join as a machine behind NAT, provided that the cluster uses WireGuard.
Result<bool> is_behind_nat(const JoinRequest& request, const ClusterConfig& config);

}  // namespace kubus::machine
