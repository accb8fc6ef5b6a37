// Opens a running cluster's bus to other machines: to nodes, and to programs with credentials.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agents/machine/session/session.h"
#include "agents/machine/state/control_plane.h"
#include "schemas/lib/token/join.h"

namespace kubus::machine::commands {

inline constexpr uint16_t kUsualNodesPort = 4223;

// Exists while the bus server for other machines was started for outside programs only. They can be
// given new credentials, so the cluster may follow its machine to another address.
inline std::string programs_only_file(const machine::Layout& layout) {
  return layout.dir + "/bus/programs-only";
}

// Starts the bus server for other machines if the cluster has none yet, which restarts the main
// one, and waits until it listens. kBadRequest: no other machine can reach the cluster's address.
Status accept_others(Session& session, machine::ClusterConfig* config);

// Returns the URLs of that server on each machine of the control plane.
std::vector<std::string> tls_servers(const machine::ClusterConfig& config,
                                     const machine::MachineList& plane);

// Returns a random token, which isn't stored yet. kBadRequest: `ttl` is no duration.
Result<token::JoinToken> new_join_token(Session& session, const std::string& ttl);

}  // namespace kubus::machine::commands
